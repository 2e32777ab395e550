package importer

import (
	"slices"

	"dems"
)

// sequencer passes on steps so that each event gets them in the order of its rows. The rows of an order may be far
// apart, as an export lists them by event, so a step waits until those before it in all its events are passed on.
//
// For example, if rows 1 and 3 are an order for the events A and B, and row 2 is a booking for A, that booking waits
// until row 3 has completed the order.
type sequencer struct {
	yield   func(Step, error) bool
	queues  map[dems.EventKey][]*queuedStep // none is empty
	waiting []*queuedStep                   // in the order of their first rows; may include steps that were passed on
}

// queuedStep is the position of a step in the queues of its events.
type queuedStep struct {
	events []dems.EventKey
	step   *Step // nil until its last row is read, and again once it was passed on
}

func newSequencer(yield func(Step, error) bool) *sequencer {
	return &sequencer{yield: yield, queues: make(map[dems.EventKey][]*queuedStep)}
}

// single takes the step of one row. Like fill, it reports whether more steps are wanted.
func (s *sequencer) single(step Step) bool {
	if step.Unchanged || s.queues[step.Command.Event] == nil {
		return s.yield(step, nil)
	}
	return s.fill(s.reserve(nil, step.Command.Event), step)
}

// reserve appends reserved to the queue of event, unless it is there already, and returns it. If reserved is nil, it
// creates a queuedStep.
func (s *sequencer) reserve(reserved *queuedStep, event dems.EventKey) *queuedStep {
	if reserved == nil {
		reserved = new(queuedStep)
		s.waiting = append(s.waiting, reserved)
	}

	// An order with too many events will be rejected, so it need not join any more queues.
	mayBeSent := len(reserved.events) <= dems.MaxOrderItems
	if mayBeSent && !slices.Contains(reserved.events, event) {
		reserved.events = append(reserved.events, event)
		s.queues[event] = append(s.queues[event], reserved)
	}
	return reserved
}

// fill sets the step of filled, and passes it on if it is first in all its queues.
func (s *sequencer) fill(filled *queuedStep, step Step) bool {
	filled.step = &step
	return !s.isDue(filled) || s.pass(filled)
}

func (s *sequencer) isDue(candidate *queuedStep) bool {
	isBehind := func(event dems.EventKey) bool { return s.queues[event][0] != candidate }
	return candidate.step != nil && !slices.ContainsFunc(candidate.events, isBehind)
}

// pass passes on the step of first, and all that were only waiting for it.
func (s *sequencer) pass(first *queuedStep) bool {
	for due := []*queuedStep{first}; len(due) > 0; due = due[1:] {
		next := due[0]
		step, events := next.step, next.events
		*next = queuedStep{}
		if !s.yield(*step, nil) {
			return false
		}

		for _, event := range events {
			if head := s.advance(event); head != nil && s.isDue(head) && !slices.Contains(due, head) {
				due = append(due, head)
			}
		}
	}

	for len(s.waiting) > 0 && s.waiting[0].events == nil {
		s.waiting = s.waiting[1:]
	}
	return true
}

// advance removes the steps that were passed on from the front of event's queue, and returns the next one or nil.
func (s *sequencer) advance(event dems.EventKey) *queuedStep {
	queue := s.queues[event]
	for len(queue) > 0 && queue[0].events == nil {
		queue = queue[1:]
	}

	if len(queue) == 0 {
		delete(s.queues, event)
		return nil
	}
	s.queues[event] = queue
	return queue[0]
}

// finish passes on the orders that wait for each other, because two events list them in opposite orders. The one
// with the earliest row goes first, after its customer's bookings without an order.
func (s *sequencer) finish() {
	bookings := make(map[guest]*queuedStep)
	for _, waiting := range slices.Backward(s.waiting) {
		if waiting.step != nil && waiting.step.Command.Op == dems.BookEvent {
			bookings[guest{waiting.step.Command.Event, waiting.step.Command.Customer}] = waiting
		}
	}

	for len(s.waiting) > 0 {
		first := s.waiting[0]
		next := first
		for _, event := range first.events {
			if booking := bookings[guest{event, first.step.Command.Customer}]; booking != nil && booking.step != nil {
				next = booking
			}
		}
		if !s.pass(next) {
			return
		}
	}
}
