package fsm

import "slices"

// ranking says by what the queues of keys are ordered. The order is total and follows from the state,
// so the first queue is the same on all nodes, however their heaps were built.
type ranking int

const (
	mostKeys ranking = iota
	mostBytes
	oldestKey
	rankingCount
)

// precedes reports whether a queue is to lose a key before another one.
func (r ranking) precedes(a, b *keyQueue) bool {
	weightA, weightB := r.measure(a)*b.shares(), r.measure(b)*a.shares()

	switch {
	case weightA != weightB:
		return weightA > weightB
	case a.since() != b.since():
		return a.since() < b.since()
	}
	return a.owner.Compare(b.owner) < 0
}

// measure returns how much a queue has of what the ranking counts.
func (r ranking) measure(q *keyQueue) int64 {
	switch r {
	case mostKeys:
		return int64(q.count())
	case mostBytes:
		return int64(q.bytes())
	}
	return 0
}

// shopShares is how many users' shares of a full table a shop has. It stands for all its customers.
const shopShares = 1000

func (q *keyQueue) shares() int64 {
	if q.owner.IsShop() {
		return shopShares
	}
	return 1
}

// keyHeap is the queues in the order of a ranking, for container/heap.
type keyHeap struct {
	by     ranking
	queues []*keyQueue
}

func (h *keyHeap) Len() int { return len(h.queues) }

func (h *keyHeap) Less(i, j int) bool { return h.by.precedes(h.queues[i], h.queues[j]) }

func (h *keyHeap) Swap(i, j int) {
	h.queues[i], h.queues[j] = h.queues[j], h.queues[i]
	h.queues[i].ranks[h.by], h.queues[j].ranks[h.by] = i, j
}

func (h *keyHeap) Push(element any) {
	q := element.(*keyQueue)
	q.ranks[h.by] = len(h.queues)
	h.queues = append(h.queues, q)
}

func (h *keyHeap) Pop() any {
	last := len(h.queues) - 1
	q := h.queues[last]
	h.queues[last], h.queues = nil, h.queues[:last]
	if 4*last < cap(h.queues) {
		h.queues = slices.Clone(h.queues)
	}
	return q
}
