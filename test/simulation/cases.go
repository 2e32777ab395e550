package simulation

import (
	"slices"

	"dems"
	"dems/cluster"
)

// The replay traces the cases in which the promises about orders are at stake. That shows what a run has covered.

// The cases of orders. Most runs have each of them.
const (
	fullCategory  = "a category is full beside free seats"
	laterItem     = "an order is refused for a later item"
	wholeExpiry   = "an order of several items expires"
	exchange      = "a booked order gives seats up"
	takeover      = "an order takes a hold over"
	removedOrder  = "a removal moves or ends an order"
	unfitParty    = "a party waits beside free seats"
	passedParty   = "a party that does not fit is passed"
	secondScan    = "a ticket is scanned again"
	checkInUndone = "a check-in is undone"
)

// The cases of numbered seats and tickets.
const (
	takenPlace       = "a taken place is picked"
	seatedParty      = "a waiting party gets places"
	passedOn         = "a ticket is passed on"
	guestReturns     = "a guest returns"
	movedPlaces      = "a removal moves tickets to places"
	openedList       = "a list is served as sales open"
	codesAfterReturn = "codes are issued after history went back"
	exchangedPlaces  = "two tickets exchange their places"
	passedCart       = "a cart changes its owner"
)

// The cases of offline doors.
const (
	listedGuest  = "a door list has a guest who is inside"
	lateScan     = "a check-in has the time of its scan"
	otherCheckIn = "a late request meets another check-in"
)

// foundContact is the case of contacts.
const foundContact = "a contact is found"

var orderCases = []string{
	fullCategory, laterItem, wholeExpiry, exchange, takeover, removedOrder, unfitParty, passedParty, secondScan,
	checkInUndone,
}

func (r *replay) traceIf(isCase bool, name string) {
	if isCase {
		r.logger.Info(name)
	}
}

// traceRefusal traces the cases of a fact that is no change.
func (r *replay) traceRefusal(fact *cluster.Fact) {
	item, code := refusedItem(fact), fact.Result.Code
	hasRoom := r.ledger.Event(item.Event).Available() >= item.Seats

	r.traceIf(code == dems.EventFull && item.Category != "" && hasRoom, fullCategory)
	r.traceIf(fact.Result.Item != nil && *fact.Result.Item > 0, laterItem)
	r.traceIf(code == dems.AlreadyCheckedIn && fact.Command.Op == dems.CheckIn, secondScan)
	r.traceIf(code == dems.PlaceTaken, takenPlace)
	r.traceIf(code == dems.OtherCheckIn, otherCheckIn)
}

// refusedItem returns the seats that a refusal is about.
func refusedItem(fact *cluster.Fact) dems.Item {
	c := &fact.Command
	if at := fact.Result.Item; at != nil {
		return c.OrderItems()[*at]
	}
	return dems.Item{Event: c.Event, Seats: c.Count(), Category: c.Category}
}

// traceChange traces the cases of a change that the ledger has followed.
func (r *replay) traceChange(c *dems.Change) {
	isOfOrder := func(a dems.Affected) bool { return a.OrderID != "" }
	r.traceIf(c.Timed == dems.ExpireHold && len(c.Dropped) > 1, wholeExpiry)
	r.traceIf(c.Op == dems.PutOrder && c.Outcome == dems.Booked && len(c.Dropped) > 0, exchange)
	r.traceIf(slices.ContainsFunc(c.Affected, isOfOrder), removedOrder)
	r.traceIf(c.Op == dems.UndoCheckIn, checkInUndone)
	r.traceIf(c.Replaced != nil && c.Replaced.Customer != c.Customer, passedOn)
	r.traceIf(c.Exchanged != nil, exchangedPlaces)
	r.traceIf(c.FromOrder != nil, passedCart)
	r.traceIf(c.Again, guestReturns)
	r.traceIf(c.Op == dems.CheckIn && !c.Again && c.CheckedIn.Before(c.Time), lateScan)
	r.traceIf(c.Timed == dems.OpenSales, openedList)
	for _, affected := range c.Affected {
		r.traceIf(affected.Outcome == dems.Rebooked && affected.Places != "", movedPlaces)
	}

	switch c.Op {
	case dems.JoinWaitlist:
		r.traceIf(r.ledger.Event(c.Event).Available() > 0, unfitParty)
		r.lines[c.Event] = append(r.lines[c.Event], c.Customer)
	case dems.LeaveWaitlist:
		r.leaveLine(c.Event, c.Customer)
	}

	for _, effect := range c.Effects {
		r.traceIf(effect.Outcome == dems.Released && effect.Reason == dems.ReasonOrder, takeover)
		r.traceIf(effect.Reason == dems.ReasonWaitlist && effect.Places.Len() > 1, seatedParty)
		r.traceIf(effect.OrderID != "" && effect.Reason == dems.ReasonEventRemoved, removedOrder)
		if effect.Outcome != dems.Released {
			wasBehind := r.leaveLine(effect.Event, effect.Customer) > 0
			r.traceIf(wasBehind && effect.Reason == dems.ReasonWaitlist, passedParty)
		}
	}
}

// leaveLine ends a customer's wait, and returns how many were before it.
func (r *replay) leaveLine(event dems.EventKey, customer dems.UserID) int {
	before := slices.Index(r.lines[event], customer)
	r.lines[event] = slices.DeleteFunc(r.lines[event], func(other dems.UserID) bool { return other == customer })
	return before
}
