package judge

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/metrics"
	"dems/frontend/internal/work"
	"dems/internal/program/condition"
	"dems/quorum"
)

// compareLimit is how many goroutines may fetch differing results at the same time. Beyond it, a differing vote is
// ignored. Little is lost, because a node that is wrong so often will be wrong again.
const compareLimit = 32

// Judge counts the wrong answers of each voter to requests of this front end, and reports them to
// all nodes. It convicts no node. The nodes do that, and only on evidence of their own.
type Judge struct {
	members  *members.Tracker
	workers  *work.Group
	metrics  *metrics.Set
	logger   *slog.Logger
	reporter *reporter
	slots    chan struct{} // semaphore for compareLimit
	queues   resultQueues
	warnings condition.Set[cluster.Incarnation] // limits the log lines about each wrong node

	hints        members.Queues[cluster.Hint]
	late         lateRequests
	missedReads  missedReads
	readProblems readProblems

	anyStrikes atomic.Bool // some node has strikes; while none has, counting a right result takes no lock

	mu      sync.Mutex
	strikes quorum.Strikes
}

// Batch is a batch of commands on which the nodes have voted.
type Batch interface {
	// Judge compares ballot with the majority's decision. ballot is passed by value, because a pointer would escape to
	// the heap, and cost an allocation for each vote.
	Judge(ballot quorum.Ballot) quorum.Judgment
	// Decided returns the decision, and the number of commands that it covers.
	Decided() (decision *quorum.Decision, commands int)
	// IsProbe reports whether the batch is one that the front end has sent for its own purposes. Votes on it neither add
	// nor clear strikes, because no client has asked for it. They only serve as evidence.
	IsProbe() bool
	// Number returns the number of the batch in its session.
	Number() uint64
	// AskResults asks n for its results of the batch.
	AskResults(ctx context.Context, n *members.Node) (cluster.BatchReply, error)
}

// New returns a judge. No node has strikes at first.
func New(tracker *members.Tracker, group *work.Group, counts *metrics.Set, logger *slog.Logger) *Judge {
	j := &Judge{
		members: tracker, workers: group, metrics: counts, logger: logger,
		reporter: newReporter(tracker, group, counts, logger), slots: make(chan struct{}, compareLimit),
		late:         lateRequests{open: map[kindOfRead]int{}},
		readProblems: readProblems{voters: map[cluster.Incarnation]wrongReads{}},
	}
	j.hints = members.Queues[cluster.Hint]{
		Workers: group, Limit: hintLimit, Send: j.sendHints,
		Next: func(waiting []cluster.Hint) (request, rest []cluster.Hint) { return waiting, nil },
	}
	return j
}

// Report queues report for every node. It does not wait.
func (j *Judge) Report(report cluster.Report) { j.reporter.add(report) }

// CountWrong counts a wrong result of voter, as soon as the earlier results of that node have been counted; see
// resultQueues.
func (j *Judge) CountWrong(voter cluster.Incarnation, evidence quorum.Evidence) {
	j.queues.add(voter.Node, func() { j.wrong(voter.Node, voter.Number, evidence) })
}

// CountRight counts a right result of the node id, which clears its strikes, as soon as the earlier results of that
// node have been counted; see resultQueues.
func (j *Judge) CountRight(id cluster.NodeID, incarnation uint64) {
	// There is nothing to do unless the node has strikes, or may get one from a result that is still waiting. busy must
	// be read first: a waiting result sets anyStrikes before busy is cleared, so the opposite order could miss both.
	if j.queues.busy.Load() || j.anyStrikes.Load() {
		j.queues.add(id, func() { j.right(id, incarnation) })
	}
}

// right counts a right answer of a node.
func (j *Judge) right(id cluster.NodeID, incarnation uint64) {
	if !j.anyStrikes.Load() {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.strikes.Right(id, incarnation) {
		j.metrics.Strikes.WithLabelValues(string(id)).Set(0)
	}
	j.anyStrikes.Store(j.strikes.Any() > 0)
}

// wrong counts a wrong answer of a node and reports it. Both happen under one lock, so the nodes
// get the reports in the order of the strikes.
func (j *Judge) wrong(id cluster.NodeID, incarnation uint64, evidence quorum.Evidence) {
	j.metrics.Wrong.WithLabelValues(string(id)).Inc()
	j.mu.Lock()
	defer j.mu.Unlock()
	report, due := j.strikes.Wrong(id, incarnation, evidence, time.Now())
	j.metrics.Strikes.WithLabelValues(string(id)).Set(float64(j.strikes.Of(id, incarnation)))
	j.anyStrikes.Store(true)
	if due {
		j.warnings.Of(cluster.Incarnation{Node: id, Number: incarnation}).Occur(j.logger, slog.LevelWarn,
			"a node's result differed from the majority's; clients get only the majority's result",
			"node", id, "incarnation", incarnation, "strikes", report.Strikes,
			"expected", report.Expected, "answered", report.Answered, "indexes", report.Indexes)
		j.reporter.add(report)
	}
}

// prove adds index, a log entry on which the node id voted wrongly, to the evidence for its strikes.
func (j *Judge) prove(id cluster.NodeID, incarnation, index uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if report, due := j.strikes.Prove(id, incarnation, index, time.Now()); due {
		j.reporter.add(report)
	}
}

// StrikesOf returns how many wrong answers in a row an incarnation of a node has given.
func (j *Judge) StrikesOf(id cluster.NodeID, incarnation uint64) int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.strikes.Of(id, incarnation)
}

// Ballot judges ballot, a vote on b. b must have been decided.
func (j *Judge) Ballot(b Batch, ballot quorum.Ballot) {
	view := j.members.View()
	if !view.Incarnations.Counts(ballot.Node, ballot.Incarnation) {
		return
	}
	switch b.Judge(ballot) {
	case quorum.Right:
		if !b.IsProbe() {
			j.CountRight(ballot.Node, ballot.Incarnation)
		}
	case quorum.Wrong:
		vote := ballot
		j.queues.add(vote.Node, func() { j.wrongState(b, &vote) })
	case quorum.Different:
		j.different(b, view.Find(ballot.Node), ballot)
	}
}

// wrongState counts a strike for every command of b, because ballot has the wrong state or contradicts itself.
func (j *Judge) wrongState(b Batch, ballot *quorum.Ballot) {
	decision, commands := b.Decided()
	expected, answered := decision.State.String(), ballot.State.String()
	if ballot.Contradicted {
		expected, answered = "results that match its vote", "other results"
	}
	for range commands {
		j.wrongVote(b, ballot, "state "+expected, "state "+answered)
	}
}

// different judges vote, in which n reports other results than the majority. Only the commands with wrong results count
// as strikes, and a digest does not show which those are. So n is asked for its results, unless they came with the
// vote.
func (j *Judge) different(b Batch, n *members.Node, vote quorum.Ballot) {
	fill := j.queues.reserve(vote.Node)
	if vote.Bytes != nil {
		fill(func() { j.compare(b, &vote, vote.Bytes) })
		return
	}

	asks := j.workers.StartLimited(j.slots, func(ctx context.Context) {
		reply, err := b.AskResults(ctx, n)
		if err != nil || cluster.DigestOf(reply.Results) != vote.Results {
			j.logger.Debug("no results for a wrong vote", "node", vote.Node, "batch", b.Number(), "error", err)
			reply.Results = nil
		}
		fill(func() { j.compare(b, &vote, reply.Results) })
	})
	if !asks { // too many are being fetched, or the front end is stopping
		fill(func() {})
	}
}

// compare judges results, which belong to ballot, command by command. If results is nil, all commands count as wrong.
func (j *Judge) compare(b Batch, ballot *quorum.Ballot, results []byte) {
	decision, _ := b.Decided()
	for _, c := range decision.Compare(results) {
		switch {
		case c.Judgment == quorum.Wrong:
			j.wrongVote(b, ballot, describeResult(&c.Expected), describeResult(&c.Answered))
		case c.Judgment == quorum.Right && !b.IsProbe():
			j.right(ballot.Node, ballot.Incarnation)
		}
	}
}

// wrongVote counts a wrong result for one command of b. If b is a probe, it only adds evidence.
func (j *Judge) wrongVote(b Batch, ballot *quorum.Ballot, expected, answered string) {
	decision, _ := b.Decided()
	if b.IsProbe() {
		j.prove(ballot.Node, ballot.Incarnation, decision.Index)
		return
	}
	evidence := quorum.Evidence{Index: decision.Index, Expected: expected, Answered: answered}
	j.wrong(ballot.Node, ballot.Incarnation, evidence)
}

// describeResult returns a summary of result for people to read. It ends with a digest, because two results may differ
// only in fields that the summary omits.
func describeResult(result *dems.Result) string {
	encoded := cluster.AppendResult(nil, result)
	text := &strings.Builder{}
	text.WriteString(strings.TrimSpace(result.Code.String() + " " + result.Outcome.String()))
	if event := &result.Event; *event != (dems.EventView{}) {
		fmt.Fprintf(text, " %s capacity %d booked %d", event.Key.AppendText(nil), event.Capacity, event.Booked)
	}
	if result.Booking != (dems.EventKey{}) {
		fmt.Fprintf(text, " %s for %s", result.Booking.AppendText(nil), result.Customer.AppendText(nil))
	}
	if result.Sequence != 0 {
		fmt.Fprintf(text, " sequence %d", result.Sequence)
	}
	if n := len(result.Events) + len(result.Bookings) + len(result.Affected); n > 0 {
		fmt.Fprintf(text, " %d listed", n)
	}
	fmt.Fprintf(text, " (digest %.8s)", cluster.DigestOf(encoded))
	return text.String()
}
