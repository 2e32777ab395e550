package fsm

import (
	"slices"

	"dems/fsm/internal/packed"
)

// line finds the first wait of an event that fits. It has a queue for each demand that somebody waits for, in
// their order, so a search looks at no more than their heads, however long the list is.
//
// It is not part of the state: it follows from the waits. The check of a snapshot reads it.
type line []queue

// queue is the numbers of the waits that ask for the same. It is never empty.
type queue struct {
	demand
	head    uint64 // the lowest
	numbers packed.Map[struct{}]
}

// demand is what a wait asks for.
type demand struct {
	category category
	seats    uint8
	apart    bool
}

// rank orders the demands.
func (d demand) rank() int {
	rank := int(d.category)<<9 | int(d.seats)<<1
	if d.apart {
		rank++
	}
	return rank
}

// share returns a copy whose changes leave l as it is.
func (l line) share() line {
	copied := slices.Clone(l)
	for i := range copied {
		copied[i].numbers.Share()
	}
	return copied
}

// search returns the index that the queue of d has, or would have.
func (l line) search(d demand) (at int, found bool) {
	return slices.BinarySearchFunc(l, d.rank(), func(q queue, rank int) int { return q.rank() - rank })
}

// add adds a wait with a higher number than all others.
func (l *line) add(number uint64, d demand) {
	at, found := l.search(d)
	if !found {
		*l = slices.Insert(*l, at, queue{demand: d, head: number})
	}
	(*l)[at].numbers.Set(number, struct{}{})
}

func (l *line) remove(number uint64, d demand) {
	at, found := l.search(d)
	if !found {
		return
	}

	q := &(*l)[at]
	q.numbers.Delete(number)
	if q.numbers.Len() > 0 {
		q.head, _ = q.numbers.At(0)
	} else {
		*l = slices.Delete(*l, at, at+1)
	}
}

// firstThatFits returns the number of the first wait for which the event has room, or 0.
func (e *event) firstThatFits() uint64 { return new(e.turns()).next(e) }

// turns are the queues of a list that is being served, by their heads. Serving frees no seat, so a queue that does not
// fit is left out for good.
type turns struct{ heads packed.Map[demand] }

func (e *event) turns() (t turns) {
	if e.full() {
		return t
	}

	for i := range e.line {
		if q := &e.line[i]; e.fits(q.demand) {
			t.heads.Set(q.head, q.demand)
		}
	}
	return t
}

// next is firstThatFits for e, which has only lost waits and free seats since it gave the turns.
func (t *turns) next(e *event) (first uint64) {
	for t.heads.Len() > 0 {
		number, d := t.heads.At(0)
		at, isWaiting := e.line.search(d)
		fits := isWaiting && e.fits(d)
		if fits && e.line[at].head == number {
			return number
		}

		t.heads.Delete(number)
		if fits {
			t.heads.Set(e.line[at].head, d)
		}
	}
	return 0
}
