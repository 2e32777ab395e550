package reads

import (
	"bytes"
	"context"
	"maps"
	"math"
	"slices"
	"sync"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/cost"
	"dems/frontend/internal/members"
	"dems/internal/wait"
	"dems/quorum"
)

// keptBytes is the longest result that a decided read keeps to judge late answers. Reads that wait
// for a node that hangs hold no more than that each.
const keptBytes = 1 << 10

// shortBytes is the longest result of a read that may be ordered through the log.
const shortBytes = 16 << 10

// declinedFailed stands for the zero answer: the read has panicked or hangs on that node.
const declinedFailed cluster.Decline = math.MaxUint8

var errFailed = dems.Errorf(dems.Internal, "This read failed because of a bug in the nodes. See their logs for details.")

// errOlderNodes ends a read that too many nodes decline as new.
var errOlderNodes = dems.Errorf(dems.UpgradeRequired,
	"Most nodes are too old to return a schedule in pages. Upgrade them, or omit limit and after.")

// reading is one read and the nodes' answers to it.
type reading struct {
	query    cluster.Query
	view     *members.View   // its voters decide
	enough   int             // equal answers that decide: a majority
	answered wait.Signal     // an answer has come, and there are enough to decide
	separate context.Context // of its requests, if it has its own; else nil

	mu       sync.Mutex
	decided  bool
	answers  quorum.ReadTally
	declined map[cluster.NodeID]cluster.Decline // of voters that have no answer; may be nil
	right    *cluster.Answer                    // the majority's, with a shortened result; never changes; nil: there is none
}

// nextReadings takes the reads for the next request to a node from its queue. It
// leaves out reads that are decided, except for some of the last ones; see lateReads.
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

// isWorthAsking reports whether a node should be asked: the read is undecided or, with late, the
// answer can still be judged.
func (q *reading) isWorthAsking(late bool) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.decided {
		return true
	}
	return late && q.right != nil
}

// add adds a node's answer. If the read is decided, it returns the majority's answer instead, by
// which to judge this one.
func (q *reading) add(got quorum.ReadAnswer) (right *cluster.Answer) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if got.Declined == 0 && got.Version == 0 && len(got.Result) == 0 {
		got.Declined = declinedFailed
	}

	switch {
	case q.decided && got.Declined != 0: // there is no answer to judge
		return nil
	case q.decided:
		return q.right
	case got.Declined != 0:
		q.declineLocked(got.Voter.Node, got.Declined)
	default:
		delete(q.declined, got.Voter.Node)
		q.answers.Add(got)
	}

	if len(q.answers)+len(q.declined) >= q.enough {
		q.answered.Set()
	}
	return nil
}

// declineLocked notes that a node has declined. That replaces its earlier answer.
func (q *reading) declineLocked(node cluster.NodeID, reason cluster.Decline) {
	if q.declined == nil {
		q.declined = map[cluster.NodeID]cluster.Decline{}
	}
	q.declined[node] = reason
	q.answers = slices.DeleteFunc(q.answers, func(a quorum.ReadAnswer) bool { return a.Voter.Node == node })
}

// cannotGetMajority reports whether an undecided read cannot get a majority any more. One wrong node that declines does
// not make it so.
func (q *reading) cannotGetMajority() bool {
	q.mu.Lock()
	defer q.mu.Unlock()

	// No single node is asked again for a list, so nothing more can come once all have replied.
	voters := len(q.view.Voters)
	haveAllReplied := len(q.answers)+len(q.declined) == voters
	if q.query.Kind.Meets() && haveAllReplied {
		return true
	}
	return voters-len(q.declined) < q.enough
}

// failure returns why the read has no majority. The error tells the caller what to try next.
func (q *reading) failure() error {
	q.mu.Lock()
	defer q.mu.Unlock()

	reasons := slices.Collect(maps.Values(q.declined))
	hasFailed := slices.Contains(reasons, declinedFailed)
	isDeclinedAsLong := slices.Contains(reasons, cluster.DeclinedLong)
	isDeclinedAsNew := slices.Contains(reasons, cluster.DeclinedNew)
	hasMajorityAnswered := len(q.answers) >= q.enough

	// In the log, a read that fails would stop the nodes. So it goes there only if it has worked on a majority, and
	// failed on no node.
	mayBeOrdered := hasMajorityAnswered && !hasFailed
	isLong := func(a quorum.ReadAnswer) bool { return len(a.Result) > shortBytes }

	switch {
	case hasFailed && !hasMajorityAnswered && !isDeclinedAsLong:
		// The read triggers a bug. If some node had only declined it as long, the full read might still get a majority.
		return errFailed
	case mayBeOrdered && isAlwaysShort(&q.query):
		// This comes before the next case, because only a wrong node would call such a read long.
		return errUndecidedShort
	case q.query.Brief && isDeclinedAsLong:
		return cost.ErrLong
	case !hasMajorityAnswered && isDeclinedAsNew:
		return errOlderNodes
	case mayBeOrdered && !slices.ContainsFunc(q.answers, isLong):
		return errUndecidedShort
	}
	return errUndecided
}

// isAlwaysShort reports whether the answer to a query is short in any state.
func isAlwaysShort(query *cluster.Query) bool {
	op := query.Command.Op
	return query.Kind == cluster.OperationQuery && (op == dems.GetEvent || op == dems.GetBooking || op == dems.GetOrder)
}

// decide ends the read with the majority's answer, or with nil if there is none. It returns all
// answers that have come, and the answer by which to judge them.
func (q *reading) decide(right *cluster.Answer) (quorum.ReadTally, *cluster.Answer) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.decided {
		return nil, nil
	}
	answers := q.answers
	q.decided = true
	q.answers = nil
	if right != nil { // a copy, because the result may be part of a large message
		q.right = &cluster.Answer{Version: right.Version, Result: bytes.Clone(shortened(right.Result))}
	}
	return answers, q.right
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

// lagging returns the nodes that have to be asked again. Nodes that meet at an index are asked again only together.
func (q *reading) lagging(v *members.View) []quorum.ReadRetry {
	if q.query.Kind.Meets() {
		return nil
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	return q.answers.Lagging(v.Majority())
}
