package fsm

import "slices"

// ranking is an order of the keyQueues, which decides whose idempotency key is forgotten next. Each order is total and
// depends only on the state, so the first queue is the same on all nodes, however their heaps were built.
type ranking int

const (
	mostKeys ranking = iota
	mostBytes
	oldestKey
	rankingCount
)

// precedes reports whether a has to lose a key before b.
func (r ranking) precedes(a, b *keyQueue) bool {
	// The queue that uses more per share comes first. Cross-multiplying avoids a division.
	weightA, weightB := r.measure(a)*b.shares(), r.measure(b)*a.shares()

	switch {
	case weightA != weightB:
		return weightA > weightB
	case a.since() != b.since():
		return a.since() < b.since()
	}
	return a.owner.Compare(b.owner) < 0
}

// measure returns the number of keys or bytes in q. It is 0 for oldestKey, so that only age decides.
func (r ranking) measure(q *keyQueue) int64 {
	switch r {
	case mostKeys:
		return int64(q.count())
	case mostBytes:
		return int64(q.bytes())
	}
	return 0
}

// shopShares is how many times as much of a full table a shop may use as another user, because it sends the requests of
// all its customers.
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
