// Package ledger rebuilds types, events, bookings, holds and waiting lists from changes alone, as a
// consumer of the feed does, and checks that each change keeps the promises of the box office. Drills and
// the simulation use it. It shares no code with the state machine on purpose, and starts no goroutine.
package ledger

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"dems"
)

// Ledger is the state that follows from an export and the changes after it.
type Ledger struct {
	position  dems.Position
	labels    map[string]string // of the types that were added or labelled, by name
	events    map[dems.EventKey]*event
	revisions map[dems.EventKey]uint64 // the last one of each event, also of removed ones
	abroad    map[month]int            // booked and held seats outside the home city
	limit     limitRange
	problems  []string // of the change that is being applied
}

type event struct {
	key      dems.EventKey
	capacity uint32
	details  dems.Details
	bookings []dems.UserID // in booking order
	holds    map[dems.UserID]hold
	waits    []dems.UserID        // the first is next
	present  map[dems.UserID]bool // everybody who has booked, holds or waits
}

type hold struct {
	expires time.Time
	offer   bool
}

// New returns the ledger of an export, or of a new cluster if there are no lines.
func New(position dems.Position, export []dems.ExportLine) (*Ledger, error) {
	l := &Ledger{
		position: position, events: make(map[dems.EventKey]*event), revisions: make(map[dems.EventKey]uint64),
		labels: make(map[string]string), abroad: make(map[month]int), limit: anyLimit,
	}
	for i := range export {
		l.load(&export[i]) // under any limit: a new date or a lower limit takes no seat away
	}
	l.SetMonthlyLimit(dems.DefaultSettings().MonthlyLimit)

	if problems := append(l.problems, l.Differences(export)...); len(problems) > 0 {
		return nil, fmt.Errorf("the export at %s contradicts itself: %s", position, problems[0])
	}
	return l, nil
}

// Position returns the position of the last change, or that of the export.
func (l *Ledger) Position() dems.Position { return l.position }

func (l *Ledger) objectf(format string, arguments ...any) {
	l.problems = append(l.problems, fmt.Sprintf(format, arguments...))
}

func newEvent(key dems.EventKey) *event {
	return &event{key: key, holds: make(map[dems.UserID]hold), present: make(map[dems.UserID]bool)}
}

// event returns an event. One that does not exist is a problem, and gets a stand-in.
func (l *Ledger) event(key dems.EventKey) *event {
	if e := l.events[key]; e != nil {
		return e
	}

	l.objectf("%s does not exist", key)
	return newEvent(key)
}

func (e *event) free() int { return int(e.capacity) - len(e.bookings) - len(e.holds) }

func (e *event) place() dems.Place { return dems.PlaceOf(e.key.ID, &e.details) }

// seated returns the customers who have a seat: the booked ones in order, then the held ones in any order.
func (e *event) seated() []dems.UserID {
	return slices.AppendSeq(slices.Clone(e.bookings), maps.Keys(e.holds))
}

// enter notes that a customer books, holds or waits, of which it may do only one.
func (l *Ledger) enter(e *event, customer dems.UserID) {
	if e.present[customer] {
		l.objectf("%s has a second place at %s", customer, e.key)
	}
	e.present[customer] = true
}

// take gives a customer a new seat. Only then does the monthly limit apply.
func (l *Ledger) take(e *event, customer dems.UserID) {
	if l.isAtLimit(e, customer, l.limit.highest) {
		l.objectf("%s exceeds the monthly limit with %s", customer, e.key)
	}

	l.enter(e, customer)
	l.count(e, customer, 1)
}

// book adds a booking, in place of the customer's hold if there is one.
func (l *Ledger) book(e *event, customer dems.UserID) {
	if _, held := e.holds[customer]; held {
		delete(e.holds, customer)
	} else {
		l.take(e, customer)
	}
	e.bookings = append(e.bookings, customer)
}

func (l *Ledger) cancel(e *event, customer dems.UserID) {
	if !remove(&e.bookings, customer) {
		l.objectf("%s has not booked %s", customer, e.key)
		return
	}

	delete(e.present, customer)
	l.count(e, customer, -1)
}

func (l *Ledger) hold(e *event, customer dems.UserID, h hold) {
	if h.expires.IsZero() {
		l.objectf("the hold of %s on %s has no end", customer, e.key)
	}

	l.take(e, customer)
	e.holds[customer] = h
}

func (l *Ledger) release(e *event, customer dems.UserID) {
	if _, held := e.holds[customer]; !held {
		l.objectf("%s does not hold %s", customer, e.key)
		return
	}

	delete(e.holds, customer)
	delete(e.present, customer)
	l.count(e, customer, -1)
}

func (l *Ledger) join(e *event, customer dems.UserID, position uint32) {
	l.enter(e, customer)
	e.waits = append(e.waits, customer)

	if int(position) != len(e.waits) {
		l.objectf("%s is told position %d at %s, and has %d", customer, position, e.key, len(e.waits))
	}
}

func (l *Ledger) leave(e *event, customer dems.UserID) {
	if !remove(&e.waits, customer) {
		l.objectf("%s does not wait for %s", customer, e.key)
		return
	}
	delete(e.present, customer)
}

// remove takes a customer off a list, and reports whether it was there. That is quick for the first.
func remove(list *[]dems.UserID, customer dems.UserID) bool {
	switch at := slices.Index(*list, customer); at {
	case -1:
		return false
	case 0:
		*list = (*list)[1:]
	default:
		*list = slices.Delete(*list, at, at+1)
	}
	return true
}
