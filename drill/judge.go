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
	judgeTimeout = 2 * time.Minute  // the minimum timeout for checking a history
	judgeTime    = time.Millisecond // the timeout per operation, for long histories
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
	unanswered: {Name: "unanswered", Meaning: "Every request got a definite result. No operation may fail or have an " +
		"unknown outcome while a majority of the nodes is available."},
	differingStates: {Name: "differing states", Meaning: "All correct nodes hold the same data. They are compared at " +
		"equal log indexes during the drill, and all nodes must agree at the end."},
	accused: {Name: "correct nodes accused", Meaning: "No correct node was treated as faulty. A node that is only slow " +
		"or unreachable must never be accused, convicted or removed."},
	notReplaced: {Name: "wrong nodes not replaced", Meaning: "Every faulty node was replaced. It must be convicted and " +
		"removed, and then rejoin with the correct data."},
	noMajority: {Name: "answers without a majority", Meaning: "A majority agreed on every result. This must hold as " +
		"long as at most one node is faulty."},
	notResumed: {Name: "not resumed", Meaning: "Service resumed after every failure. There must be a leader again, " +
		"clients must get responses, and every node must be a healthy voting member."},
	notDone: {Name: "rounds not done", Meaning: "Every round ran as planned. The drill must be able to inject each " +
		"failure, undo it, and complete its checks."},
}

// Judgement is the result of the checks of a history.
type Judgement struct {
	Histories  report.Histories
	Wrong      report.Invariant // no response is wrong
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
		Wrong: report.Invariant{Name: "wrong answers", Meaning: "Responses match those of one server. For each group of " +
			"events, a single server processing one request at a time could have given the same responses " +
			"(linearizability)."},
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
	order := report.Invariant{Name: "log out of order", Meaning: "The log keeps the order of requests. If one operation " +
		"completed before a write was sent, it must come before that write in the log."}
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
		// Every scenario leaves a majority running, so every operation must get a definite result.
		if o := &operations[i]; o.Outcome != history.Answered {
			d.found[unanswered].Break("%s (%s)", o, o.Error)
		}
	}
	d.watch.read(d.concludeObservation)
	if len(d.byHand) > 0 {
		d.note("A node that is removed more than %d times within an hour is quarantined, as intended. Quarantined nodes "+
			"that the drill replaced manually: %d.", cluster.MaxReplacementsPerHour, len(d.byHand))
	}
	if len(d.report.Rounds) == 0 && d.found[notDone].Broken == 0 {
		d.found[notDone].Break("no failure was injected, so the drill proves nothing")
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
		// A manual replacement is recorded as a conviction, although nobody has accused the node.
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
		d.note("The report omits %d more incidents.", left)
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
