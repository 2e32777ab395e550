package reads

import (
	"bytes"
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/cost"
	"dems/frontend/internal/members"
	"dems/internal/wait"
	"dems/quorum"
)

// keptBytes is the longest result that a decided read keeps for judging late answers. Of a longer one, it keeps the
// digest. This limits the memory of the reads that are still queued for a node that hangs.
const keptBytes = 1 << 10

// declinedFailed is the reason that is recorded when a node returns the zero cluster.Answer. That means that the read
// has triggered a bug on that node: it panicked or hung.
const declinedFailed cluster.Decline = math.MaxUint8

var errFailed = dems.Errorf(dems.Internal, "This read failed because of a bug in the nodes. See their logs for details.")

// reading is one read and the nodes' answers to it.
type reading struct {
	query    cluster.Query
	view     *members.View // the view whose voters are asked
	enough   int           // how many equal answers decide the read: a majority
	answered wait.Signal   // set after each response, once a majority has responded

	// separate is the context of the requests if the read bypasses the queues (see isSeparate), and otherwise nil.
	separate    context.Context
	endSeparate context.CancelCauseFunc

	mu       sync.Mutex
	decided  bool // the read is over, with or without a majority
	answers  quorum.ReadTally
	declined map[cluster.NodeID]cluster.Decline // the voters that have declined, and why; may be nil
	failed   quorum.ReadTally                   // the answers behind declinedFailed
	wrong    []cluster.NodeID                   // the voters whose answers were judged wrong

	// These are set once, by decide.
	right     *cluster.Answer // the majority's answer, shortened, or nil
	sequence  uint64          // the log index at which right holds
	decidedAt time.Time       // when right was set
}

// nextReadings splits waiting, the queue for a node, into the reads for the next request and the rest. It drops reads
// that are already decided, unless they are near the end of the queue; see lateReads.
func nextReadings(waiting []*reading) (readings, rest []*reading) {
	taken := 0
	for ; taken < len(waiting) && len(readings) < cluster.MaxQueries; taken++ {
		isLate := len(waiting)-taken <= lateReads
		if waiting[taken].isWorthAsking(isLate) {
			readings = append(readings, waiting[taken])
		}
	}
	return readings, slices.Delete(waiting, 0, taken)
}

// isWorthAsking reports whether q should still be sent to a node. That is so if q is undecided. If late is set, it is
// also so if q has a majority's answer, against which the node's answer can be judged.
func (q *reading) isWorthAsking(late bool) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.decided {
		return true
	}
	return late && q.right != nil
}

// hasMajority reports whether q was decided with a majority's answer.
func (q *reading) hasMajority() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.right != nil
}

// add adds got, a node's answer. If the read already has the majority's answer, it instead reports true, so that the
// caller judges got.
func (q *reading) add(got quorum.ReadAnswer) (isLate bool) {
	q.mu.Lock()
	defer q.mu.Unlock()

	switch {
	case q.decided:
		return q.right != nil && got.Declined == 0
	case got.Declined == 0 && got.Version == 0 && len(got.Result) == 0:
		q.declineLocked(got.Voter.Node, declinedFailed)
		q.failed.Add(got)
	case got.Declined != 0:
		q.declineLocked(got.Voter.Node, got.Declined)
	default:
		delete(q.declined, got.Voter.Node)
		q.answers.Add(got)
	}

	if len(q.answers)+len(q.declined) >= q.enough {
		q.answered.Set()
	}
	return false
}

// markWrong reports whether this is the first wrong answer of node to q. A node can be asked several times, but one
// read counts only once.
func (q *reading) markWrong(node cluster.NodeID) (isFirst bool) {
	q.mu.Lock()
	defer q.mu.Unlock()

	isFirst = !slices.Contains(q.wrong, node)
	q.wrong = append(q.wrong, node)
	return isFirst
}

// declineLocked notes that a node has declined. That replaces its earlier answer.
func (q *reading) declineLocked(node cluster.NodeID, reason cluster.Decline) {
	if q.declined == nil {
		q.declined = map[cluster.NodeID]cluster.Decline{}
	}
	q.declined[node] = reason
	q.answers = slices.DeleteFunc(q.answers, func(a quorum.ReadAnswer) bool { return a.Voter.Node == node })
}

// cannotGetMajority reports whether q, which is undecided, can no longer get a majority. A minority of nodes that
// decline is not enough for that, so one wrong node cannot make a read fail.
func (q *reading) cannotGetMajority() bool {
	q.mu.Lock()
	defer q.mu.Unlock()

	// If the nodes all answer at one future log index (cluster.QueryKind.Meets), lagging nodes are not asked again. So
	// nothing more can arrive once all have replied. In a dispute, no node is lagging.
	voters := len(q.view.Voters)
	haveAllReplied := len(q.answers)+len(q.declined) == voters
	if haveAllReplied && (q.query.Kind.Meets() || q.answers.IsDisputed(q.query.Kind, q.enough)) {
		return true
	}
	return voters-len(q.declined) < q.enough
}

// hasMissed reports whether a majority has answered q, which is undecided, but for different versions. Those nodes may
// agree if they are asked again.
func (q *reading) hasMissed() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.answers) >= q.enough && !q.answers.IsDisputed(q.query.Kind, q.enough)
}

// needsRemainingVoters reports whether q depends on a voter that may be running, and has not replied yet. That is so if
// giving up would fail the read, because the other voters dispute it or can't answer it.
func (q *reading) needsRemainingVoters() bool {
	if err := q.failure(); err == errUndecided || err == cost.ErrLong { // another attempt follows
		return false
	}

	q.mu.Lock()
	defer q.mu.Unlock()

	mayStillReply := func(n *members.Node) bool {
		id := n.Name()
		hasAnswered := slices.ContainsFunc(q.answers, func(a quorum.ReadAnswer) bool { return a.Voter.Node == id })
		return n.MayBeRunning() && !hasAnswered && q.declined[id] == 0
	}
	return slices.ContainsFunc(q.view.Voters, mayStillReply)
}

// failure returns why the read has no majority. The error tells the caller what to try next: errUndecided allows
// another attempt, and cost.ErrLong asks for one without cluster.Query.Brief.
func (q *reading) failure() error {
	q.mu.Lock()
	defer q.mu.Unlock()

	reasons := slices.Collect(maps.Values(q.declined))
	hasFailed := slices.Contains(reasons, declinedFailed)
	isDeclinedAsLong := slices.Contains(reasons, cluster.DeclinedLong)
	hasMajorityAnswered := len(q.answers) >= q.enough

	// Only a wrong node calls a read long that is always short.
	mayBeLong := !hasMajorityAnswered || !isAlwaysShort(&q.query)

	switch {
	case hasFailed && !hasMajorityAnswered && !isDeclinedAsLong:
		// The read triggers a bug. If some node had only declined it as long, the full read might still get a majority.
		return errFailed
	case q.query.Brief && isDeclinedAsLong && mayBeLong:
		return cost.ErrLong
	case q.answers.IsDisputed(q.query.Kind, q.enough):
		return errDisputed
	}
	return errUndecided
}

// isAlwaysShort reports whether the result of query is small in any state.
func isAlwaysShort(query *cluster.Query) bool {
	op := query.Command.Op
	return op == dems.GetEvent || op == dems.GetBooking || op == dems.GetOrder
}

// decide closes the read with right, the majority's answer at the log index sequence, or with nil if there is none. It
// returns the answers that have arrived. Later calls do nothing, and return nil.
func (q *reading) decide(right *cluster.Answer, sequence uint64) quorum.ReadTally {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.decided {
		return nil
	}
	answers := append(q.answers, q.failed...)
	q.decided = true
	q.answers = nil
	if right != nil { // a copy, because the result may be part of a large message
		q.right = &cluster.Answer{Version: right.Version, Result: bytes.Clone(shortened(right.Result))}
		q.sequence = sequence
		q.decidedAt = time.Now()
	}
	return answers
}

// shortened returns a result, or its digest if the result is longer than keptBytes.
func shortened(result []byte) []byte {
	if len(result) <= keptBytes {
		return result
	}
	digest := cluster.DigestOf(result)
	return digest[:]
}

// tally returns the majority's answer, if there is one.
func (q *reading) tally(v *members.View) (right cluster.Answer, reply members.Reply, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	right, agreeing, index := q.answers.Decide(q.enough)
	return right, members.Reply{Sequence: index, Agreeing: agreeing, Asked: len(v.Voters)}, agreeing > 0
}

// lagging returns the nodes that have to be asked again. There are none if the nodes all answer at one future log index
// (cluster.QueryKind.Meets): one node alone would answer for a later index than the others, so Reader.meet repeats
// the whole read instead.
func (q *reading) lagging(v *members.View) []quorum.ReadRetry {
	if q.query.Kind.Meets() {
		return nil
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	if q.answers.IsDisputed(q.query.Kind, q.enough) { // only another voter can decide it
		return nil
	}
	return q.answers.Lagging(v.Majority())
}
