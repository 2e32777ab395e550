package importer

import (
	"slices"

	"dems"
)

// turns passes on steps so that each event gets them in the order of its rows. The rows of an order may be far apart,
// as an export lists them by event, so a step waits until those before it in all its events are passed on.
//
// For example, if rows 1 and 3 are an order for the events A and B, and row 2 is a booking for A, that booking waits
// until row 3 has completed the order.
type turns struct {
	yield   func(Step, error) bool
	queues  map[dems.EventKey][]*turn // none is empty
	waiting []*turn                   // in the order of their first rows; may include turns that were passed on
}

// turn is the place of a step in the queues of its events.
type turn struct {
	events []dems.EventKey
	step   *Step // nil until its last row is read, and again once it was passed on
}

func newTurns(yield func(Step, error) bool) *turns {
	return &turns{yield: yield, queues: make(map[dems.EventKey][]*turn)}
}

// single takes the step of one row. Like fill, it reports whether more steps are wanted.
func (t *turns) single(step Step) bool {
	if step.Unchanged || t.queues[step.Command.Event] == nil {
		return t.yield(step, nil)
	}
	return t.fill(t.reserve(nil, step.Command.Event), step)
}

// reserve appends reserved to the queue of event, unless it is there already, and returns it. If reserved is nil, it
// creates a turn.
func (t *turns) reserve(reserved *turn, event dems.EventKey) *turn {
	if reserved == nil {
		reserved = new(turn)
		t.waiting = append(t.waiting, reserved)
	}

	// An order with too many events will be rejected, so it need not join any more queues.
	mayBeSent := len(reserved.events) <= dems.MaxOrderItems
	if mayBeSent && !slices.Contains(reserved.events, event) {
		reserved.events = append(reserved.events, event)
		t.queues[event] = append(t.queues[event], reserved)
	}
	return reserved
}

// fill sets the step of filled, and passes it on if it is first in all its queues.
func (t *turns) fill(filled *turn, step Step) bool {
	filled.step = &step
	return !t.isDue(filled) || t.pass(filled)
}

func (t *turns) isDue(candidate *turn) bool {
	isBehind := func(event dems.EventKey) bool { return t.queues[event][0] != candidate }
	return candidate.step != nil && !slices.ContainsFunc(candidate.events, isBehind)
}

// pass passes on the step of a turn, and all that were only waiting for it.
func (t *turns) pass(first *turn) bool {
	for due := []*turn{first}; len(due) > 0; due = due[1:] {
		next := due[0]
		step, events := next.step, next.events
		*next = turn{}
		if !t.yield(*step, nil) {
			return false
		}

		for _, event := range events {
			if head := t.advance(event); head != nil && t.isDue(head) && !slices.Contains(due, head) {
				due = append(due, head)
			}
		}
	}

	for len(t.waiting) > 0 && t.waiting[0].events == nil {
		t.waiting = t.waiting[1:]
	}
	return true
}

// advance removes the turns that were passed on from the front of event's queue, and returns the next one or nil.
func (t *turns) advance(event dems.EventKey) *turn {
	queue := t.queues[event]
	for len(queue) > 0 && queue[0].events == nil {
		queue = queue[1:]
	}

	if len(queue) == 0 {
		delete(t.queues, event)
		return nil
	}
	t.queues[event] = queue
	return queue[0]
}

// finish passes on the orders that wait for each other, because two events list them in opposite orders. The one
// with the earliest row goes first, after its customer's bookings without an order.
func (t *turns) finish() {
	bookings := make(map[guest]*turn)
	for _, waiting := range slices.Backward(t.waiting) {
		if waiting.step != nil && waiting.step.Command.Op == dems.BookEvent {
			bookings[guest{waiting.step.Command.Event, waiting.step.Command.Customer}] = waiting
		}
	}

	for len(t.waiting) > 0 {
		first := t.waiting[0]
		next := first
		for _, event := range first.events {
			if booking := bookings[guest{event, first.step.Command.Customer}]; booking != nil && booking.step != nil {
				next = booking
			}
		}
		if !t.pass(next) {
			return
		}
	}
}
