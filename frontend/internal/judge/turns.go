package judge

import (
	"sync"
	"sync/atomic"

	"dems/cluster"
)

// turns makes sure that each node's results are counted in the order in which its votes arrived.
//
// A vote that differs from the majority's can be counted only after the node has sent its full results. If later votes
// were counted first, a node that is right again would keep its strikes, and wrong results that were not in a row could
// lead to an accusation. So such a vote reserves its position in a queue, and later ones wait behind it. They wait no
// longer than the timeout of Batch.AskResults.
//
// The zero value is ready to use.
type turns struct {
	busy atomic.Bool // some result is waiting; otherwise take needs no lock

	mu      sync.Mutex
	waiting map[cluster.NodeID][]*turn
}

// turn is the position of one result in a node's queue.
type turn struct {
	count func() // counts the result; nil while the result is being fetched
}

// take calls count, which counts a result of the node id, as soon as all earlier results of that node have been
// counted. It does not wait for that.
func (t *turns) take(id cluster.NodeID, count func()) {
	if !t.busy.Load() {
		count()
		return
	}
	t.reserve(id)(count)
}

// reserve appends a turn to the queue of the node id. When the result is known, the caller must call fill exactly once,
// with the function that counts it.
func (t *turns) reserve(id cluster.NodeID) (fill func(count func())) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.waiting == nil {
		t.waiting = map[cluster.NodeID][]*turn{}
	}
	place := new(turn)
	t.waiting[id] = append(t.waiting[id], place)
	t.busy.Store(true)

	return func(count func()) {
		t.mu.Lock()
		defer t.mu.Unlock()

		place.count = count
		t.advanceLocked(id)
	}
}

// advanceLocked counts the queued results of the node id, up to the first that is still being fetched.
func (t *turns) advanceLocked(id cluster.NodeID) {
	for i, place := range t.waiting[id] {
		if place.count == nil {
			t.waiting[id] = t.waiting[id][i:]
			return
		}
		place.count()
	}

	delete(t.waiting, id)
	t.busy.Store(len(t.waiting) > 0)
}
