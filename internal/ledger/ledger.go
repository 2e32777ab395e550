// Package ledger rebuilds events, bookings, holds and waiting lists from changes alone, as a consumer
// of the feed does, and checks that each change keeps the promises of the box office. Drills and the
// simulation use it. It shares no code with the state machine on purpose, and starts no goroutine.
package ledger

import (
	"fmt"
	"slices"
	"time"

	"dems"
)

// Ledger is the state that follows from an export and the changes after it.
type Ledger struct {
	position  dems.Position
	events    map[dems.EventKey]*event
	revisions map[dems.EventKey]uint64 // the last one of each event, also of removed ones
	abroad    map[month]int            // booked and held seats outside the home city
	problems  []string                 // of the change that is being applied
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

// month is what the monthly limit counts by.
type month struct {
	customer    dems.UserID
	year, month uint8
}

// New returns the ledger of an export, or of a new cluster if there are no lines.
func New(position dems.Position, export []dems.ExportLine) (*Ledger, error) {
	l := &Ledger{
		position: position, events: make(map[dems.EventKey]*event), revisions: make(map[dems.EventKey]uint64),
		abroad: make(map[month]int),
	}
	for i := range export {
		l.load(&export[i])
	}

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

func (e *event) monthOf(customer dems.UserID) month {
	return month{customer, e.key.ID.Date.Year, e.key.ID.Date.Month}
}

// enter notes that a customer books, holds or waits, of which it may do only one.
func (l *Ledger) enter(e *event, customer dems.UserID) {
	if e.present[customer] {
		l.objectf("%s has a second place at %s", customer, e.key)
	}
	e.present[customer] = true
}

// count adds to the seats that the monthly limit counts.
func (l *Ledger) count(e *event, customer dems.UserID, seats int) {
	if customer.City == e.key.ID.City {
		return
	}

	of := e.monthOf(customer)
	l.abroad[of] += seats
	switch {
	case l.abroad[of] == 0:
		delete(l.abroad, of)
	case l.abroad[of] > dems.MaxForeignBookingsPerMonth:
		l.objectf("%s exceeds the monthly limit with %s", customer, e.key)
	}
}

// book adds a booking, in place of the customer's hold if there is one.
func (l *Ledger) book(e *event, customer dems.UserID) {
	if _, held := e.holds[customer]; held {
		l.release(e, customer)
	}

	l.enter(e, customer)
	l.count(e, customer, 1)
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

	l.enter(e, customer)
	l.count(e, customer, 1)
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
