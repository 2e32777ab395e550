// Package ledger rebuilds types, plans, events, tickets, holds, orders and waiting lists from changes alone,
// as a consumer of the feed does, and checks that each change keeps the promises of the box office. Drills
// and the simulation use it. It shares no rule with the state machine on purpose, and starts no goroutine.
package ledger

import (
	"fmt"
	"time"

	"dems"
	"dems/internal/seating"
)

// Ledger is the state that follows from an export and the changes after it.
type Ledger struct {
	position  dems.Position
	labels    map[string]string // of the types that were added or labelled, by name
	events    map[dems.EventKey]*event
	revisions map[dems.EventKey]uint64   // the last one of each event, also of removed ones
	orders    map[orderKey]map[stock]int // the seats of each
	abroad    map[month]int              // events outside the home city with booked or held seats
	limit     limitRange

	now            time.Time // see SetTime
	closesWhenOver bool
	closesAtEnd    bool  // see SetClosesAtEnd
	level          uint8 // see SetLevel

	plans          map[dems.PlanID]*plan
	orderRevisions map[orderKey]uint64 // the last one of each order, also of those that have ended

	bookings   uint64 // counts the tickets that the ledger has seen
	lastTicket uint64 // the highest number before the change that is being applied

	step
}

// step is what a ledger notes of the change that is being applied.
type step struct {
	by       dems.UserID
	touched  map[*event]*baseline
	ordered  map[orderKey]map[stock]int // the former seats of the orders that it has touched
	issued   map[uint64]bool            // the numbers of new tickets
	problems []string

	movesTickets bool // it is a removal whose tickets keep their numbers
	overLimit    bool // it is an order that is exempt from seatsPerCustomer in the city of by
}

// New returns the ledger of an export, or of a new cluster if there are no lines.
func New(position dems.Position, export []dems.ExportLine) (*Ledger, error) {
	l := &Ledger{
		position: position, events: make(map[dems.EventKey]*event), revisions: make(map[dems.EventKey]uint64),
		labels: make(map[string]string), orders: make(map[orderKey]map[stock]int), abroad: make(map[month]int),
		plans: make(map[dems.PlanID]*plan), orderRevisions: make(map[orderKey]uint64),
	}
	l.SetMonthlyLimit(dems.DefaultSettings().MonthlyLimit)

	l.begin(dems.UserID{})
	for i := range export {
		l.load(&export[i]) // no limit applies: a new date or a lower limit takes no seat away
	}
	for e, before := range l.touched {
		l.inspectPlaces(e, before)
	}

	if problems := append(l.problems, l.Differences(export)...); len(problems) > 0 {
		return nil, fmt.Errorf("the export at %s contradicts itself: %s", position, problems[0])
	}
	return l, nil
}

// Position returns the position of the last change, or that of the export.
func (l *Ledger) Position() dems.Position { return l.position }

// begin ends one step, and begins the next.
func (l *Ledger) begin(by dems.UserID) {
	for number := range l.issued {
		l.lastTicket = max(l.lastTicket, number)
	}

	l.step = step{
		by: by, touched: make(map[*event]*baseline), ordered: make(map[orderKey]map[stock]int),
		issued: make(map[uint64]bool),
	}
}

// objectf records a violation by the current change.
func (l *Ledger) objectf(format string, arguments ...any) {
	l.problems = append(l.problems, fmt.Sprintf(format, arguments...))
}

// event returns an event and notes that the current change touches it. If it does not exist, that is recorded as a
// violation, and an empty event is returned so that the checks can continue.
func (l *Ledger) event(key dems.EventKey) *event {
	e := l.events[key]
	if e == nil {
		l.objectf("%s does not exist", key)
		e = newEvent(key)
	}

	if l.touched[e] == nil {
		l.touched[e] = &baseline{
			uncategorised: e.taken[""].all(), seats: make(map[dems.UserID]int), takers: make(map[seating.Place]int),
		}
	}
	return e
}
