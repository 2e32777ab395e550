package reads

import (
	"bytes"
	"slices"
	"sync"

	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/wait"
	"dems/quorum"
)

// keptBytes is the longest result that a decided read keeps to judge late answers. Reads that wait
// for a node that hangs hold no more than that each.
const keptBytes = 1 << 10

// reading is one read and the nodes' answers to it.
type reading struct {
	query    cluster.Query
	view     *members.View // its voters decide
	enough   int           // equal answers that decide: a majority
	answered wait.Signal   // an answer has come, and there are enough to decide

	mu      sync.Mutex
	decided bool
	answers quorum.ReadTally
	right   *cluster.Answer // the majority's, with a shortened result; never changes; nil: there is none
}

// nextReadings takes the reads for the next request to a node from its queue, at most so many. It
// leaves out reads that are decided, except for some of the last ones; see lateReads.
func nextReadings(waiting []*reading, most int) (readings, rest []*reading) {
	taken := 0
	for ; taken < len(waiting) && len(readings) < most; taken++ {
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
	return !q.decided || late && q.right != nil
}

// add adds a node's answer. If the read is decided, it returns the majority's answer instead, by
// which to judge this one.
func (q *reading) add(got quorum.ReadAnswer) (right *cluster.Answer) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.decided {
		return q.right
	}
	q.answers.Add(got)
	if len(q.answers) >= q.enough {
		q.answered.Set()
	}
	return nil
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
	q.decided, q.answers = true, nil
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

// lagging returns the nodes that have to be asked again.
func (q *reading) lagging(v *members.View) []quorum.ReadRetry {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.answers.Lagging(v.Majority())
}
