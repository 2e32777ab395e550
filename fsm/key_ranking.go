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
	switch {
	case r == mostKeys && a.count != b.count:
		return a.count > b.count
	case r == mostBytes && a.bytes != b.bytes:
		return a.bytes > b.bytes
	case a.since != b.since:
		return a.since < b.since
	}
	return a.owner.Compare(b.owner) < 0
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
