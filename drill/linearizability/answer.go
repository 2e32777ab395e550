package linearizability

import (
	"cmp"
	"slices"

	"dems"
	"dems/drill/history"
)

// take returns the state after an operation, and reports whether the rules give its answer. An
// operation without an answer fits where it changes something.
func (s state) take(o *input) (state, bool) {
	if o.Settings != nil {
		next := state{events: s.events, settings: settingsOf(o.Settings)}
		return next, o.Outcome == history.Answered || !next.equal(s)
	}

	next, result := s.do(&o.timed)
	isRemoval := o.Command.Op == dems.RemoveEvent
	switch {
	case o.Outcome != history.Answered:
		return next, !next.equal(s)
	case !sameAnswer(&result, &o.Result):
		return state{}, false
	case isRemoval && !next.namesTargets(&o.Result):
		return state{}, false
	case isRemoval || o.Command.Op == dems.ReleaseHold: // the answer shows what has ended
		_, fits := s.learn(&o.Result)
		return next, fits
	}
	return next.learn(&o.Result)
}

// sameAnswer compares what the rules predict of two results: not sequences, replays, revisions and
// the ends of holds. The captions of a removal are left to namesTargets.
func sameAnswer(a, b *dems.Result) bool {
	sameListed := func(a, b dems.EventView) bool { return sameView(a, b, false) }
	sameHold := func(a, b dems.Hold) bool {
		return a.Customer == b.Customer && a.Event == b.Event && a.Offer == b.Offer
	}

	sameCaptions := a.Outcome == dems.Removed || sameElements(a.Captions, b.Captions, compareCaptions)

	return a.Code == b.Code && a.Outcome == b.Outcome && sameView(a.Event, b.Event, true) && a.Booking == b.Booking &&
		a.Old == b.Old && a.Customer == b.Customer && a.Type == b.Type && a.TypeName == b.TypeName &&
		slices.Equal(a.Affected, b.Affected) &&
		slices.EqualFunc(a.Events, b.Events, sameListed) && slices.Equal(a.Bookings, b.Bookings) &&
		slices.EqualFunc(a.Holds, b.Holds, sameHold) && slices.Equal(a.Waits, b.Waits) &&
		sameElements(a.Released, b.Released, compareEffects) && sameCaptions
}

func sameView(a, b dems.EventView, withDescription bool) bool {
	first, second := valueOf(a.Details), valueOf(b.Details)
	if !withDescription {
		first.Description = second.Description
	}

	a.Revision, a.Details = b.Revision, b.Details
	return a == b && first == second
}

// sameElements compares lists whose order is not promised.
func sameElements[T comparable](a, b []T, compare func(T, T) int) bool {
	if len(a) != len(b) || len(a) == 0 {
		return len(a) == len(b)
	}
	return slices.Equal(slices.SortedFunc(slices.Values(a), compare), slices.SortedFunc(slices.Values(b), compare))
}

func compareEffects(a, b dems.SeatEffect) int {
	return cmp.Or(compareUsers(a.Customer, b.Customer), cmp.Compare(a.Outcome, b.Outcome))
}

func compareCaptions(a, b dems.EventCaption) int { return a.Event.Compare(b.Event) }

// learn returns the state with the revisions and the ends of holds that an answer shows. It reports
// false if they contradict earlier answers or the rules. The answer's events and holds exist.
func (s state) learn(answer *dems.Result) (next state, fits bool) {
	next, fits = s.learnRevision(answer.Event)
	for i := 0; fits && i < len(answer.Events); i++ {
		next, fits = next.learnRevision(answer.Events[i])
	}
	for i := 0; fits && i < len(answer.Holds); i++ {
		next, fits = next.learnEnd(answer.Holds[i])
	}
	return next, fits
}

func (s state) learnRevision(view dems.EventView) (state, bool) {
	e := s.find(view.Key)
	switch {
	case e == nil || !e.revised && view.Revision == e.revision:
		return s, true
	case e.revision != 0 && (!e.revised || view.Revision <= e.revision): // at level 1 every revision is 0
		return s, false
	}

	known := *e
	known.revision, known.revised = view.Revision, false
	return s.with(known), true
}

func (s state) learnEnd(shown dems.Hold) (state, bool) {
	e := s.find(shown.Event)
	at, _ := e.holdAt(shown.Customer)
	h, end := e.holds[at], instantOf(shown.Expires)
	if h.shown || end < h.due {
		return s, end == h.due
	}

	h.due, h.shown = end, true
	return s.with(e.withHold(h)), true
}
