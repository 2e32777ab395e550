package judge

import (
	"sync"
	"sync/atomic"

	"dems/cluster"
)

// resultQueues makes sure that each node's results are counted in the order in which its votes arrived.
//
// A vote that differs from the majority's can be counted only after the node has sent its full results. If later votes
// were counted first, a node that is right again would keep its strikes, and wrong results that were not in a row could
// lead to an accusation. So such a vote reserves its position in a queue, and later ones wait behind it. They wait no
// longer than the timeout of Batch.AskResults.
//
// The zero value is ready to use.
type resultQueues struct {
	busy atomic.Bool // some result is waiting; otherwise add needs no lock

	mu      sync.Mutex
	waiting map[cluster.NodeID][]*queuedResult
}

// queuedResult is the position of one result in a node's queue.
type queuedResult struct {
	count func() // counts the result; nil while the result is being fetched
}

// add calls count, which counts a result of the node id, as soon as all earlier results of that node have been
// counted. It does not wait for that.
func (q *resultQueues) add(id cluster.NodeID, count func()) {
	if !q.busy.Load() {
		count()
		return
	}
	q.reserve(id)(count)
}

// reserve appends a position to the queue of the node id. When the result is known, the caller must call fill exactly
// once, with the function that counts it.
func (q *resultQueues) reserve(id cluster.NodeID) (fill func(count func())) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if q.waiting == nil {
		q.waiting = map[cluster.NodeID][]*queuedResult{}
	}
	queued := new(queuedResult)
	q.waiting[id] = append(q.waiting[id], queued)
	q.busy.Store(true)

	return func(count func()) {
		q.mu.Lock()
		defer q.mu.Unlock()

		queued.count = count
		q.advanceLocked(id)
	}
}

// advanceLocked counts the queued results of the node id, up to the first that is still being fetched.
func (q *resultQueues) advanceLocked(id cluster.NodeID) {
	for i, queued := range q.waiting[id] {
		if queued.count == nil {
			q.waiting[id] = q.waiting[id][i:]
			return
		}
		queued.count()
	}

	delete(q.waiting, id)
	q.busy.Store(len(q.waiting) > 0)
}
