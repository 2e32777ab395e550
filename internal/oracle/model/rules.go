// Package model is a second implementation of the booking rules, to judge the state machine in its tests and in drills.
// It is meant to be obviously right. It shares no code with the state machine and does not read the table of
// operations, so their mistakes show. It starts no goroutine.
//
// Ticket numbers, revisions and times depend on the whole cluster. A state with an [Observer] predicts them. A drill
// sees only some events and has its own clock, so its states leave them open and [State.Learn] them from responses.
//
// The model has no idempotency keys, no catalogue of types, no versions of guest lists and no ticket codes.
// A scan has the number of the ticket.
package model

import (
	"slices"

	"dems"
	"dems/internal/feature"
)

// rule is the model of one operation.
type rule struct {
	do      func(State, *dems.Command) (State, dems.Result)
	roles   []dems.Role
	isLocal bool  // only for users of the city
	level   uint8 // the feature level that it needs, if that is above 3
}

var (
	managers = []dems.Role{dems.Manager}
	doors    = []dems.Role{dems.Manager, dems.Door}
	sellers  = []dems.Role{dems.Manager, dems.Shop}
	buyers   = []dems.Role{dems.Manager, dems.Shop, dems.Customer}
)

var rules = map[dems.Op]rule{
	dems.AddEvent:              {do: State.add, roles: managers, isLocal: true},
	dems.RemoveEvent:           {do: State.remove, roles: managers, isLocal: true},
	dems.PreviewRemoval:        {do: State.preview, roles: managers, isLocal: true},
	dems.ListBookings:          {do: State.guestList, roles: managers, isLocal: true},
	dems.ListWaitlist:          {do: State.waitlist, roles: managers, isLocal: true},
	dems.ListEventAvailability: {do: State.list, roles: managers},
	dems.GetEvent:              {do: State.getEvent, roles: sellers},
	dems.PutPlan:               {do: State.putPlan, roles: managers, isLocal: true, level: 4},
	dems.RemovePlan:            {do: State.removePlan, roles: managers, isLocal: true, level: 4},

	dems.BookEvent:          {do: State.bookAlone, roles: buyers},
	dems.CancelEvent:        {do: State.cancel, roles: buyers},
	dems.SwapEvent:          {do: State.swap, roles: buyers},
	dems.GetBooking:         {do: State.getBooking, roles: buyers},
	dems.GetBookingSchedule: {do: State.schedule, roles: buyers},
	dems.HoldSeat:           {do: State.hold, roles: buyers},
	dems.ReleaseHold:        {do: State.release, roles: buyers},
	dems.JoinWaitlist:       {do: State.join, roles: buyers},
	dems.LeaveWaitlist:      {do: State.leave, roles: buyers},

	dems.PutOrder:      {do: State.putOrder, roles: buyers},
	dems.GetOrder:      {do: State.getOrder, roles: buyers},
	dems.CancelOrder:   {do: State.cancelOrder, roles: buyers},
	dems.GetTicket:     {do: State.getTicket, roles: buyers, level: 4},
	dems.CancelTicket:  {do: State.cancelTicket, roles: buyers},
	dems.ReplaceTicket: {do: State.replaceTicket, roles: buyers, level: 4},
	dems.ReseatTicket:  {do: State.reseatTicket, roles: buyers, level: 5},
	dems.SetTicketType: {do: State.setTicketType, roles: buyers, level: 11},
	dems.CheckIn:       {do: State.checkIn, roles: doors, isLocal: true},
	dems.UndoCheckIn:   {do: State.undoCheckIn, roles: doors, isLocal: true},
	dems.CheckOut:      {do: State.checkOut, roles: doors, isLocal: true, level: 4},
}

func refused(code dems.Code) dems.Result { return dems.Result{Code: code} }

// Do returns the state after a command whose syntax is right, and its response without a sequence. A rejection and a
// read return an equal state.
func (s State) Do(c *dems.Command) (State, dems.Result) {
	r, isKnown := rules[c.Op]
	isConditionalOrder := c.OrderID != "" && c.If != dems.Precondition{}
	switch {
	case !isKnown:
		return s, refused(dems.MalformedRequest)
	case s.level < r.level, isConditionalOrder && !s.has(feature.Tickets), c.FromOrder != nil && !s.has(feature.Ushering),
		c.Plan != nil && c.Plan.Drawing != nil && !s.has(feature.Drawings),
		c.Bookings == dems.Archive && !s.has(feature.Seasons), c.OverLimit && !s.has(feature.OverLimit),
		!c.ScannedAt.IsZero() && !s.has(feature.LateScans), c.TicketTypes != "" && !s.has(feature.WaitingTypes),
		!c.PassedAt.IsZero() && !s.has(feature.OrderedScans), c.UnlistedTypes && !s.has(feature.UnlistedTypes):
		return s, refused(dems.UpgradeRequired)
	}

	if code := s.permitted(r, c); code != dems.OK {
		return s, refused(code)
	}
	if !s.meets(c) {
		return s, refused(dems.PreconditionFailed)
	}
	return r.do(s.at(c.Time), c)
}

// permitted checks role, city and customer.
func (s State) permitted(r rule, c *dems.Command) dems.Code {
	city := c.Event.ID.City
	if c.Plan != nil {
		city = c.Plan.ID.City()
	}

	isScan := c.Op == dems.CheckIn || c.Op == dems.CheckOut
	lacksCode := isScan && s.observer != nil && c.Code == dems.TicketCode{} // a drill's history never has one
	if c.FromOrder != nil {
		r.roles = sellers
	}
	if c.All || lacksCode || c.Exchange || c.OverLimit || c.UnlistedTypes {
		r.roles = managers
	}

	switch {
	case !slices.Contains(r.roles, c.By.Role):
		return dems.ForbiddenRole
	case r.isLocal && c.By.City != city:
		return dems.ForbiddenCity
	case c.By.Role == dems.Customer && c.Ticket == 0 && c.By != c.Customer:
		return dems.ForbiddenCustomer
	}
	return dems.OK
}

// meets checks the precondition on an order or an event. The clients of a drill name only revisions that they have seen.
func (s State) meets(c *dems.Command) bool {
	if c.If == (dems.Precondition{}) {
		return true
	}

	var present revision
	switch o, e := s.order(c.Customer, c.OrderID), s.find(c.Event); {
	case o != nil:
		present = o.revision
	case e != nil:
		present = e.revision
	default:
		return !c.If.Exists && c.If.Revision == 0
	}

	matches := c.If.Revision == 0 || c.If.Revision == present.known()
	return matches && !c.If.Absent
}
