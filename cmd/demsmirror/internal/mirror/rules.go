package mirror

import (
	"errors"
	"fmt"

	"dems"
)

// rule applies the part of a change that is special to its operation. The orders and effects that any change can have are
// applied afterwards. An error says why the change does not fit the copy.
type rule func(*batch, *dems.Change) error

// rules has a rule for every operation that writes, and for every timed change.
var rules = map[string]rule{
	"addEvent":      (*batch).addEvent,
	"removeEvent":   (*batch).removeEvent,
	"bookEvent":     (*batch).bookEvent,
	"cancelEvent":   (*batch).cancelEvent,
	"swapEvent":     (*batch).swapEvent,
	"cancelTicket":  (*batch).cancelTicket,
	"replaceTicket": (*batch).replaceTicket,
	"reseatTicket":  (*batch).reseatTicket,
	"setTicketType": (*batch).setTicketType,
	"checkIn":       (*batch).checkIn,
	"undoCheckIn":   (*batch).undoCheckIn,

	// These are described completely by their orders and effects.
	"putOrder":    noRowsOfItsOwn,
	"cancelOrder": noRowsOfItsOwn,
	"expireHold":  noRowsOfItsOwn,
	"openSales":   noRowsOfItsOwn,
	"closeSales":  noRowsOfItsOwn,

	// The copy has no holds outside orders, waiting lists, event types or seating plans, and keeps only the first check-in.
	// An offer is never part of an order, so no expiry in the copy is that of an offer.
	"holdSeat":      noRowsOfItsOwn,
	"releaseHold":   noRowsOfItsOwn,
	"extendOffer":   noRowsOfItsOwn,
	"joinWaitlist":  noRowsOfItsOwn,
	"leaveWaitlist": noRowsOfItsOwn,
	"addType":       noRowsOfItsOwn,
	"putPlan":       noRowsOfItsOwn,
	"removePlan":    noRowsOfItsOwn,
	"checkOut":      noRowsOfItsOwn,
}

func noRowsOfItsOwn(*batch, *dems.Change) error { return nil }

// errNoNumbers means that a change was made at feature level 2, whose bookings had no ticket numbers.
var errNoNumbers = errors.New("it books a seat without a ticket number")

// apply applies c to the rows in memory.
func (b *batch) apply(c *dems.Change) error {
	rule := rules[c.Name()]
	if rule == nil {
		return stopf("change %s has the operation %q, which this version does not know. Upgrade demsmirror, and run it again", c.ID, c.Name())
	}

	// This is the order in which DEMS issues tickets, so their numbers increase.
	err := rule(b, c)
	for i := 0; err == nil && i < len(c.Orders); i++ {
		err = b.updateOrder(c, &c.Orders[i])
	}
	for i := 0; err == nil && i < len(c.Effects); i++ {
		err = b.applyEffect(c, &c.Effects[i])
	}
	return misfit(c, err)
}

// misfit returns the error for a change that does not fit the copy because of cause, or nil if there is no cause.
func misfit(c *dems.Change, cause error) error {
	if cause == nil {
		return nil
	}
	return stopf("change %s (%s) does not fit the copy: %w. Nothing has been skipped. If somebody has edited the copy, undo "+
		"that or make a new copy in a new database", c.ID, c.Name(), cause)
}

func (b *batch) event(key dems.EventKey) (*event, error) {
	e := b.events[keyOfEvent(key)]
	if e == nil {
		return nil, fmt.Errorf("there is no event %s", key)
	}
	return e, nil
}

func (b *batch) addEvent(c *dems.Change) error {
	e := b.events[keyOfEvent(c.Event)]
	switch {
	case e == nil && c.Outcome == dems.Created && c.Event.Valid():
		b.lastEvent++
		e = newEvent(c.Event)
		e.id, e.createdAt = b.lastEvent, instantOf(c.Time)
		b.events[e.eventKey] = e
	case e == nil:
		return fmt.Errorf("there is no event %s", c.Event)
	case c.Outcome != dems.Updated:
		return fmt.Errorf("the event %s exists already", c.Event)
	}

	e.describe(c.Capacity, c.Patch)
	b.changedEvents[e.id] = e
	return nil
}

func (b *batch) applyEffect(c *dems.Change, effect *dems.SeatEffect) error {
	switch effect.Outcome {
	case dems.Booked:
		// The customer was on the waiting list. c.By only freed the seats, so nobody has booked them.
		_, err := b.sellParty(c, effect.Event, effect.Customer, effect.Party, dems.UserID{})
		return err
	case dems.Held, dems.Left, dems.Released:
		// If a released hold belongs to an order, updateOrder or removeEvent has ended that order.
		return nil
	}
	return errors.New("one of its effects has an outcome that this version does not know")
}
