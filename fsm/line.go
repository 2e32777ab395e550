package fsm

import (
	"slices"

	"dems/fsm/internal/packed"
)

// line finds the first wait of an event that fits. It has a queue for each category and number of seats
// that somebody waits for, so a search looks at no more than their heads, however long the list is.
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

// share returns a copy whose changes leave l as it is.
func (l line) share() line {
	copied := slices.Clone(l)
	for i := range copied {
		copied[i].numbers.Share()
	}
	return copied
}

func (l line) search(d demand) int {
	return slices.IndexFunc(l, func(q queue) bool { return q.demand == d })
}

// add adds a wait with a higher number than all others.
func (l *line) add(number uint64, d demand) {
	at := l.search(d)
	if at < 0 {
		at = len(*l)
		*l = append(*l, queue{demand: d, head: number})
	}
	(*l)[at].numbers.Set(number, struct{}{})
}

func (l *line) remove(number uint64, d demand) {
	at := l.search(d)
	if at < 0 {
		return
	}

	q := &(*l)[at]
	q.numbers.Delete(number)
	if q.numbers.Len() > 0 {
		q.head, _ = q.numbers.At(0)
	} else {
		*l = slices.Concat((*l)[:at], (*l)[at+1:])
	}
}

// firstThatFits returns the number of the first wait for which the event has room, or 0.
func (e *event) firstThatFits() (first uint64) {
	if e.full() {
		return 0
	}

	for i := range e.line {
		q := &e.line[i]
		isBetter := first == 0 || q.head < first
		if isBetter && e.fits(q.demand) {
			first = q.head
		}
	}
	return first
}
