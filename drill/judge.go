package drill

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"dems/cluster"
	"dems/drill/history"
	"dems/drill/linearizability"
	"dems/drill/report"
)

const (
	judgeTimeout = 2 * time.Minute  // for the check of a history, at least
	judgeTime    = time.Millisecond // for each operation in it
	maxIncidents = 20_000           // in the report
	maxExamples  = 5
)

// invariant is one of the invariants that the drill checks itself.
type invariant int

// The invariants, in the order in which the report has them.
const (
	unanswered invariant = iota
	differingStates
	accused
	notReplaced
	noMajority
	notResumed
	notDone
	invariantCount
)

var invariants = [invariantCount]report.Invariant{
	unanswered: {Name: "unanswered", Meaning: "No operation fails, or stays without a definite answer, as long as a " +
		"majority of the nodes is there."},
	differingStates: {Name: "differing states", Meaning: "Nodes that are not wrong on purpose have the same state at " +
		"the same index, and all have at the end."},
	accused: {Name: "correct nodes accused", Meaning: "No correct node is accused, convicted or removed, " +
		"however late it is."},
	notReplaced: {Name: "wrong nodes not replaced", Meaning: "Every node that is made wrong is convicted, removed, " +
		"and votes again with the right state."},
	noMajority: {Name: "answers without a majority", Meaning: "As long as at most one node is wrong, every question " +
		"has an answer that most nodes gave."},
	notResumed: {Name: "not resumed", Meaning: "After every failure somebody leads, clients are answered, and every " +
		"node is a healthy voter again."},
	notDone: {Name: "rounds not done", Meaning: "Every round broke something as planned, and mended it."},
}

// Judgement is the result of the checks of a history.
type Judgement struct {
	Histories  report.Histories
	Wrong      report.Invariant // no answer is wrong
	Order      report.Invariant // the log has the order in which clients acted
	Violations []linearizability.Violation
}

// Judge checks whether a history is linearizable, and the log has the order in which clients acted.
func Judge(ctx context.Context, operations []history.Operation) Judgement {
	timeout := max(judgeTimeout, time.Duration(len(operations))*judgeTime)
	found := linearizability.Check(ctx, operations, linearizability.Options{Timeout: timeout})
	j := Judgement{
		Histories: report.Histories{
			Checked: found.Groups, Operations: found.Operations, NotLinearizable: len(found.Violations),
			Undecided: len(found.Undecided), Seconds: found.Duration.Seconds(),
		},
		Wrong: report.Invariant{Name: "wrong answers", Meaning: "The clients of each group of events got answers " +
			"that one server could have given, doing one thing after the other."},
		Order:      judgeOrder(operations),
		Violations: found.Violations,
	}
	for _, undecided := range found.Undecided[:min(len(found.Undecided), maxExamples)] {
		j.Histories.Examples = append(j.Histories.Examples, undecided.String())
	}
	for _, violation := range found.Violations {
		j.Wrong.Break("%s", violation)
	}
	return j
}

func judgeOrder(operations []history.Operation) report.Invariant {
	order := report.Invariant{Name: "log out of order", Meaning: "An operation that was answered before a change " +
		"was sent comes before that change in the log."}
	for _, disorder := range linearizability.CheckSequences(operations) {
		order.Break("%s", disorder)
	}
	return order
}

// conclude completes the report and sets its verdict.
func (d *drill) conclude(operations []history.Operation, judged Judgement) {
	d.report.Measure(operations)
	d.report.Histories = judged.Histories
	for i := range operations {
		// every scenario leaves a majority, so there is no excuse
		if o := &operations[i]; o.Outcome != history.Answered {
			d.found[unanswered].Break("%s (%s)", o, o.Error)
		}
	}
	d.watch.read(d.concludeObservation)
	if len(d.byHand) > 0 {
		d.note("Nodes were removed more than %d times within an hour and put into quarantine, as they have to be: %d "+
			"times one was let in again by hand.", cluster.MaxReplacementsPerHour, len(d.byHand))
	}
	if len(d.report.Rounds) == 0 && d.found[notDone].Broken == 0 {
		d.found[notDone].Break("nothing was broken, so the drill shows nothing")
	}
	d.report.Notes = append(d.report.Notes, d.load.Notes()...)

	found := d.load.Findings()
	if d.sale == nil {
		found = append(found, judged.Wrong)
	} else {
		d.concludeSale()
	}
	found = append(found, judged.Order)
	if d.consumer != nil {
		found = append(found, d.consumer.findings(operations)...)
	}
	d.report.Invariants = append(found, d.found[:]...)
	d.report.Decide()
}

// accusing are the kinds of incident that call a node wrong.
var accusing = []cluster.IncidentKind{
	cluster.AccusationIncident, cluster.VerdictIncident, cluster.ConvictionIncident, cluster.RemovalIncident,
	cluster.QuarantineIncident,
}

// concludeObservation looks for accusations of correct nodes, and for states that differed.
func (d *drill) concludeObservation(o *observation) {
	for _, i := range o.incidents {
		of := cluster.Incarnation{Node: i.Node, Number: i.Incarnation}
		accuses := slices.Contains(accusing, i.Kind)
		wished := d.byHand[of] && i.Kind == cluster.ConvictionIncident
		switch {
		case i.Kind == cluster.NoMajorityIncident:
			d.found[noMajority].Break("incident %d by %s: %s", i.Sequence, i.By, i.Detail)
		case accuses && !o.wrong[of] && !wished:
			d.found[accused].Break("incident %d: %s of %s, incarnation %d, which is correct; by %s: %s",
				i.Sequence, i.Kind, i.Node, i.Incarnation, i.By, i.Detail)
		}
		if len(d.report.Incidents) < maxIncidents {
			d.report.Incidents = append(d.report.Incidents, report.Incident{
				At: i.at.Seconds(), Sequence: i.Sequence, Kind: i.Kind.String(),
				Node: string(i.Node), By: i.By, Detail: i.Detail,
			})
		}
	}
	if left := len(o.incidents) - len(d.report.Incidents); left > 0 {
		d.note("%d further incidents are not in the report.", left)
	}
	for _, index := range slices.Sorted(maps.Keys(o.differing)) {
		d.found[differingStates].Break("%s", o.differing[index])
	}
	for _, leader := range o.leaders {
		leader.To = min(cmp.Or(leader.To, d.report.Seconds), d.report.Seconds)
		if leader.From < leader.To {
			d.report.Leaders = append(d.report.Leaders, leader)
		}
	}
}
