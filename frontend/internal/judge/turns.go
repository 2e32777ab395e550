package judge

import (
	"sync"
	"sync/atomic"

	"dems/cluster"
)

// turns has each node's answers counted in the order in which they came. A vote that differs can be
// counted only once the node has sent its results. If later answers overtook it, a node that is right
// again would keep its strikes, and wrong answers that were not in a row would make an accusation.
//
// An answer waits for at most askTimeout. The zero value is ready to use.
type turns struct {
	busy atomic.Bool // an answer waits; otherwise counting takes no lock here

	mu      sync.Mutex
	waiting map[cluster.NodeID][]*turn
}

// turn is the place of one answer.
type turn struct {
	count func() // nil: not known yet
}

// take counts an answer of a node after all earlier ones.
func (t *turns) take(id cluster.NodeID, count func()) {
	if !t.busy.Load() {
		count()
		return
	}
	t.reserve(id)(count)
}

// reserve keeps a place for an answer of a node. The caller calls fill once.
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

// advanceLocked counts a node's answers up to the first that is not known yet.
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
