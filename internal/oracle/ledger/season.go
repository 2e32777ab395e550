package ledger

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"dems"
	"dems/internal/feature"
)

// SetTime sets the confirmed time and the setting closeWhenOver for the following changes, because the feed shows
// neither. Without it, the ledger accepts that any archived event is over, and never accepts that as a reason to leave
// a waiting list unserved.
func (l *Ledger) SetTime(now time.Time, closesWhenOver bool) {
	l.now, l.closesWhenOver = now, closesWhenOver
}

// SetClosesAtEnd says whether closeAtEnd was on for the next changes. A ledger knows no time zones, so it then accepts
// an unserved waiting list once the event has ended in any of them.
func (l *Ledger) SetClosesAtEnd(closes bool) { l.closesAtEnd = closes }

// SetLevel says at which feature level the next changes were made, because that decides when events end.
func (l *Ledger) SetLevel(level uint8) { l.level = level }

// localEnd returns what the clocks in the city of an event show at its end, as a time in UTC.
func (l *Ledger) localEnd(id dems.EventID, d *dems.Details) time.Time {
	first := cmp.Or(id.Date, d.Date)
	last := cmp.Or(d.EndDate, first)
	if d.StartTime == 0 || d.EndTime == 0 {
		return midnightOf(last).AddDate(0, 0, 1)
	}

	hour, minute := d.EndTime.Clock()
	end := midnightOf(last).Add(time.Duration(hour)*time.Hour + time.Duration(minute)*time.Minute)

	// From level 9 on, an event of several days ends on its endDate, whatever its times are.
	endsOnLast := last.Compare(first) > 0 && feature.Has(l.level, feature.OneEnd)
	if d.EndTime <= d.StartTime && !endsOnLast {
		return end.AddDate(0, 0, 1)
	}
	return end
}

func midnightOf(d dems.Date) time.Time {
	return time.Date(2000+int(d.Year), time.Month(d.Month), int(d.Day), 0, 0, 0, 0, time.UTC)
}

// IsOver reports whether an event is over at the time of SetTime.
func (l *Ledger) IsOver(event dems.EventView) bool {
	id, d := event.Key.ID, cmp.Or(event.Details, &dems.Details{})

	// The day that is current in the last time zone must have begun at or after the event's end.
	dayBegan := l.now.Add(-12 * time.Hour).Truncate(24 * time.Hour)
	if feature.Has(l.level, feature.OneEnd) {
		return !dayBegan.Before(l.localEnd(id, d))
	}

	// Below level 9, only an event with a custom ID and no endDate can last into the next day, but not into 2100.
	lastDay := midnightOf(cmp.Or(d.EndDate, id.Date, d.Date))
	isOvernight := id.IsOwn() && d.EndDate == dems.Date{} && d.EndTime > dems.NewTimeOfDay(0, 0) && d.EndTime < d.StartTime
	if next := lastDay.AddDate(0, 0, 1); isOvernight && next.Year() < 2100 {
		lastDay = next
	}
	return dayBegan.After(lastDay)
}

func (l *Ledger) isOver(e *event) bool {
	return l.IsOver(dems.EventView{Key: e.key, Details: &e.details})
}

// mayRest reports whether the waiting list of an event may stay as it is while seats are free.
func (l *Ledger) mayRest(e *event) bool {
	isEarly := !l.now.IsZero() && l.now.Before(e.details.Opens) // also after a correction of the clocks
	// The easternmost time zone is 14 hours ahead of UTC.
	mayHaveEnded := l.closesAtEnd && e.details.Closes.IsZero() && l.localEnd(e.key.ID, &e.details).Sub(l.now) <= 14*time.Hour
	// The setting closeCustomWhenOver is on unless an operator has turned it off, which the feed doesn't show.
	mayCloseWhenOver := l.closesWhenOver || e.key.ID.IsOwn() && feature.Has(l.level, feature.CustomClosing)
	return e.mayAwaitOpening || isEarly || mayHaveEnded || mayCloseWhenOver && l.isOver(e)
}

// archive forgets the tickets of an event, and the holds of the orders that also have other events. The effects end the
// other holds.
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
	for customer, p := range maps.Clone(e.customers) {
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
