package ledger

import (
	"math"

	"dems"
)

// month is what the monthly limit counts by.
type month struct {
	customer    dems.UserID
	year, month uint8
}

// limitRange is what a ledger knows of the monthly limit. No limit is math.MaxInt.
type limitRange struct{ lowest, highest int }

var anyLimit = limitRange{0, math.MaxInt}

// SetMonthlyLimit says under which limit the next changes were made, because the feed does not tell. Nil is
// no limit. A caller that cannot say when the limit has changed gives all that may have been in force; then a
// change has to be right under one of them. With no argument, every limit is possible. A new ledger assumes
// the default.
func (l *Ledger) SetMonthlyLimit(possible ...*int) {
	if len(possible) == 0 {
		l.limit = anyLimit
		return
	}

	l.limit = limitRange{lowest: math.MaxInt}
	for _, limit := range possible {
		events := math.MaxInt
		if limit != nil {
			events = *limit
		}
		l.limit = limitRange{min(l.limit.lowest, events), max(l.limit.highest, events)}
	}
}

func (e *event) monthOf(customer dems.UserID) month {
	date := e.chronology().Date
	return month{customer, date.Year, date.Month}
}

// MayBeAtLimit reports whether one of the possible limits keeps a customer from a new seat at an event. If none does, a
// rejection for that reason is wrong.
func (l *Ledger) MayBeAtLimit(key dems.EventKey, customer dems.UserID) bool {
	e := l.events[key]
	return e != nil && l.isAtLimit(e, customer, l.limit.lowest)
}

// isAtLimit reports whether a limit keeps a customer from a new seat at an event.
func (l *Ledger) isAtLimit(e *event, customer dems.UserID, limit int) bool {
	return customer.City != e.key.ID.City && l.abroad[e.monthOf(customer)] >= limit
}

// count adds seats, from -1 to 1, to the customer's count for the month of e, unless e is in the customer's home city.
// An event counts once, however many seats the customer has there.
func (l *Ledger) count(e *event, customer dems.UserID, seats int) {
	if customer.City == e.key.ID.City {
		return
	}

	of := e.monthOf(customer)
	l.abroad[of] += seats
	if l.abroad[of] == 0 {
		delete(l.abroad, of)
	}
}
