package ledger

import (
	"maps"
	"slices"
	"time"

	"dems"
)

// SetTime says under which confirmed time and which closeWhenOver the next changes were made, because the feed does not
// tell. Without it, a ledger takes any event to be over when it is archived, and no waiting list to rest.
func (l *Ledger) SetTime(now time.Time, closesWhenOver bool) {
	l.now, l.closesWhenOver = now, closesWhenOver
}

// SetClosesAtEnd says whether closeAtEnd was on for the next changes. A ledger knows no time zones, so it then lets a
// waiting list rest once its event has ended in any.
func (l *Ledger) SetClosesAtEnd(closes bool) { l.closesAtEnd = closes }

func (l *Ledger) isOver(e *event) bool {
	return dems.EventView{Key: e.key, Details: &e.details}.IsOver(l.now)
}

// mayRest reports whether the waiting list of an event may stay as it is while seats are free.
func (l *Ledger) mayRest(e *event) bool {
	isEarly := !l.now.IsZero() && l.now.Before(e.details.Opens) // also after a correction of the clocks
	mayHaveEnded := l.closesAtEnd && e.details.Closes.IsZero() && dems.LocalEndOf(e.key.ID, &e.details).Sub(l.now) <= 14*time.Hour
	return e.mayAwaitOpening || isEarly || mayHaveEnded || l.closesWhenOver && l.isOver(e)
}

// archive forgets the tickets of an event, and the holds of the orders that go on. The effects end the other holds.
func (l *Ledger) archive(e *event, c *dems.Change) {
	if c.Bookings != dems.Archive || len(c.Affected) > 0 {
		l.objectf("%s is archived, and its bookings are told to %s", e.key, c.Bookings)
	}
	if !l.now.IsZero() && !l.isOver(e) {
		l.objectf("%s is archived before it is over", e.key)
	}

	goingOn := make(map[orderKey]bool)
	goesOn := func(customer dems.UserID, orderID string) bool {
		key := orderKey{customer, orderID}
		for of := range l.orders[key] {
			if of.event != e.key {
				goingOn[key] = true
			}
		}
		return goingOn[key]
	}

	var tickets, used uint32
	for customer, p := range maps.Clone(e.places) {
		tickets, used = tickets+uint32(len(p.tickets)), used+countUsed(p.tickets)
		for _, t := range slices.Clone(p.tickets) {
			goesOn(customer, t.orderID)
			l.cancel(e, customer, t)
		}
		for _, h := range slices.Clone(p.holds) {
			if goesOn(customer, h.OrderID) {
				l.release(e, customer, h.Party)
			}
		}
	}
	if tickets != c.Archived.Tickets || used != c.Archived.Used {
		l.objectf("%s had %d tickets, %d of them used", e.key, tickets, used)
	}

	listed := make(map[orderKey]bool)
	for _, o := range c.Archived.Orders {
		listed[orderKey{o.Customer, o.ID}] = true
	}
	if !maps.Equal(listed, goingOn) || len(listed) != len(c.Archived.Orders) {
		l.objectf("%d orders go on without %s, and %d others are listed", len(goingOn), e.key, len(c.Archived.Orders))
	}
}

func countUsed(tickets []*ticket) (used uint32) {
	for _, t := range tickets {
		if t.isUsed() {
			used++
		}
	}
	return used
}
