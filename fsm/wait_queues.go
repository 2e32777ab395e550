package fsm

import (
	"slices"

	"dems/fsm/internal/packed"
)

// waitQueues is an index of an event's waiting list, for finding the first wait that fits the free seats. Waits that
// ask for the same seats share a queue, and if its first wait does not fit, none does. So a search looks at one wait in
// each queue, however long the list is. The queues are sorted by wantedSeats.rank.
//
// It is not part of the state, but derived from the waits. It is still copied on write, because
// Snapshot.CheckInvariants reads it.
type waitQueues []waitQueue

// waitQueue has the numbers of the waits with the same wantedSeats. It is never empty.
type waitQueue struct {
	wantedSeats
	head    uint64 // the lowest of numbers
	numbers packed.Map[struct{}]
}

// wantedSeats is what a wait asks for.
type wantedSeats struct {
	category category
	seats    uint8
	apart    bool
}

// rank is the sort key of the queues.
func (d wantedSeats) rank() int {
	rank := int(d.category)<<9 | int(d.seats)<<1
	if d.apart {
		rank++
	}
	return rank
}

// share returns a copy whose changes leave w as it is.
func (w waitQueues) share() waitQueues {
	copied := slices.Clone(w)
	for i := range copied {
		copied[i].numbers.Share()
	}
	return copied
}

// search returns the index that the queue of d has, or would have.
func (w waitQueues) search(d wantedSeats) (at int, found bool) {
	return slices.BinarySearchFunc(w, d.rank(), func(q waitQueue, rank int) int { return q.rank() - rank })
}

// add adds a wait with a higher number than all others.
func (w *waitQueues) add(number uint64, d wantedSeats) {
	at, found := w.search(d)
	if !found {
		*w = slices.Insert(*w, at, waitQueue{wantedSeats: d, head: number})
	}
	(*w)[at].numbers.Set(number, struct{}{})
}

func (w *waitQueues) remove(number uint64, d wantedSeats) {
	at, found := w.search(d)
	if !found {
		return
	}

	q := &(*w)[at]
	q.numbers.Delete(number)
	if q.numbers.Len() > 0 {
		q.head, _ = q.numbers.At(0)
	} else {
		*w = slices.Delete(*w, at, at+1)
	}
}

// firstThatFits returns the number of the first wait for which the event has room, or 0.
func (e *event) firstThatFits() uint64 { return new(e.queueHeads()).next(e) }

// queueHeads has the queues that may still fit while a waiting list is being served, sorted by the numbers of their
// first waits. Serving frees no seat, so a queue that does not fit need not be tried again.
type queueHeads struct{ heads packed.Map[wantedSeats] }

func (e *event) queueHeads() (t queueHeads) {
	if e.full() {
		return t
	}

	for i := range e.queues {
		if q := &e.queues[i]; e.fits(q.wantedSeats) {
			t.heads.Set(q.head, q.wantedSeats)
		}
	}
	return t
}

// next returns the first wait at e that fits, or 0. e must have gained neither waits nor free seats since t was created.
func (t *queueHeads) next(e *event) (first uint64) {
	for t.heads.Len() > 0 {
		number, d := t.heads.At(0)
		at, isWaiting := e.queues.search(d)
		fits := isWaiting && e.fits(d)
		if fits && e.queues[at].head == number {
			return number
		}

		// Either the queue no longer fits, or its first wait was served and the next one takes its own turn.
		t.heads.Delete(number)
		if fits {
			t.heads.Set(e.queues[at].head, d)
		}
	}
	return 0
}
