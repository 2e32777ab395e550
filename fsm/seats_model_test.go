package fsm

import (
	"cmp"
	"maps"
	"slices"

	"dems"
)

// Seats, categories and bookings in the model. Nothing is counted ahead: every question searches the lists.

func (m *model) ticketsAt(event dems.EventKey) []dems.Ticket {
	return those(m.bookings, func(t *dems.Ticket) bool { return t.Event == event })
}

func (m *model) ticketsOf(customer dems.UserID, event dems.EventKey) []dems.Ticket {
	return those(m.bookings, func(t *dems.Ticket) bool { return t.Customer == customer && t.Event == event })
}

func (m *model) holdsAt(event dems.EventKey) []dems.Hold {
	return those(m.holds, func(h *dems.Hold) bool { return h.Event == event })
}

func (m *model) holdsOf(customer dems.UserID, event dems.EventKey) []dems.Hold {
	return those(m.holds, func(h *dems.Hold) bool { return h.Customer == customer && h.Event == event })
}

// takenAt returns the booked seats of an event and then the held ones, as tickets without a number.
func (m *model) takenAt(event dems.EventKey) []dems.Ticket {
	seats := m.ticketsAt(event)
	for _, h := range m.holdsAt(event) {
		for _, place := range eachPlace(h.Party) {
			seats = append(seats, dems.Ticket{Customer: h.Customer, Event: event, Category: h.Category, Place: place})
		}
	}
	return seats
}

// grouped returns the tickets of each customer, order and category of one event, by their oldest ones.
func grouped(tickets []dems.Ticket) (groups [][]dems.Ticket) {
	kind := func(t dems.Ticket) dems.Ticket {
		return dems.Ticket{Customer: t.Customer, OrderID: t.OrderID, Category: t.Category}
	}

	for _, k := range distinct(tickets, kind) {
		groups = append(groups, those(tickets, func(t *dems.Ticket) bool { return kind(*t) == k }))
	}
	return groups
}

// partyOf counts tickets, and names their category and their order if all have the same.
func partyOf(tickets []dems.Ticket) dems.Party {
	party := dems.Party{Seats: uint32(len(tickets)), Category: tickets[0].Category, OrderID: tickets[0].OrderID}
	party.Places = dems.NewPlaceList(placesOf(tickets)...)
	for _, t := range tickets {
		if t.Category != party.Category {
			party.Category = ""
		}
		if t.OrderID != party.OrderID {
			party.OrderID = ""
		}
	}
	return party
}

// shown returns a party as the answers of the present level have it.
func (m *model) shown(party dems.Party) dems.Party {
	if !m.hasOrders {
		return dems.Party{}
	}

	party.Seats = party.Count()
	return party
}

func (e modelEvent) seatsPerCustomer() uint32 { return max(e.details.SeatsPerCustomer, 1) }

func (e modelEvent) categories() map[string]uint32 { return maps.Collect(e.details.Categories.All()) }

// sells reports whether a new seat can have a category, or none.
func (e modelEvent) sells(category string) bool {
	_, found := e.categories()[category]
	isPlain := category == "" && e.details.Categories == ""
	return found || isPlain || e.plan.Numbers(category)
}

// exceeds reports whether some seats are too many for the event or for one of its categories.
func (e modelEvent) exceeds(seats []dems.Ticket) bool {
	taken, categories := map[string]uint32{}, e.categories()
	for _, seat := range seats {
		taken[seat.Category]++
		if seat.Category != "" && taken[seat.Category] > categories[seat.Category] {
			return true
		}
	}
	return len(seats) > int(e.capacity)
}

func (m *model) isOversold(e modelEvent) bool { return e.exceeds(m.takenAt(e.key)) }

func (m *model) fits(e modelEvent, party dems.Party) bool {
	wanted := slices.Repeat([]dems.Ticket{{Category: party.Category}}, int(party.Count()))
	return !e.exceeds(append(m.takenAt(e.key), wanted...))
}

// atLimit reports whether the customer's other events of that month leave no room for an event.
func (m *model) atLimit(customer dems.UserID, wanted modelEvent) bool {
	home := customer.String()[:3]
	if wanted.city() == home || m.catalogue.limit == nil {
		return false
	}

	events := map[dems.EventKey]bool{}
	for _, t := range those(m.bookings, func(t *dems.Ticket) bool { return t.Customer == customer }) {
		events[t.Event] = true
	}
	for _, h := range those(m.holds, func(h *dems.Hold) bool { return h.Customer == customer }) {
		events[h.Event] = true
	}

	others := 0
	for key := range events {
		if e := m.events[key.String()]; key != wanted.key && e.city() != home && e.month() == wanted.month() {
			others++
		}
	}
	return others >= *m.catalogue.limit
}

// newSeatRefusals are those of judge, in the order of the checks.
var newSeatRefusals = []dems.Code{
	dems.UnknownCategory, dems.SalesClosed, dems.TooManySeats, dems.EventFull, dems.UnknownPlace, dems.PlaceTaken,
	dems.NotTogether, dems.MonthlyLimit,
}

// judge says whether a user can give a customer further seats of an event that exists.
func (m *model) judge(by, customer dems.UserID, event dems.EventKey, party dems.Party) dems.Code {
	e := m.events[event.String()]
	has := those(m.takenAt(event), func(seat *dems.Ticket) bool { return seat.Customer == customer })

	switch {
	case !e.sells(party.Category):
		return dems.UnknownCategory
	case roleOf(by) != "manager" && !m.onSale(e):
		return dems.SalesClosed
	case uint32(len(has))+party.Count() > e.seatsPerCustomer():
		return dems.TooManySeats
	case !m.fits(e, party):
		return dems.EventFull
	case m.atLimit(customer, e):
		return dems.MonthlyLimit
	}
	return dems.OK
}

func (m *model) duplicate(customer dems.UserID, event dems.EventKey) dems.Code {
	switch {
	case len(m.ticketsOf(customer, event)) > 0:
		return dems.AlreadyBooked
	case len(m.holdsOf(customer, event)) > 0:
		return dems.AlreadyHeld
	}
	return dems.OK
}

// judgeSingle is judge for the operations of which a customer has one an event.
func (m *model) judgeSingle(c dems.Command, party dems.Party) dems.Code {
	code := m.judge(c.By, c.Customer, c.Event, party)
	if code == dems.UnknownCategory {
		return code
	}
	return cmp.Or(m.duplicate(c.Customer, c.Event), code)
}

// mustPay reports whether the event is paid and the user is a customer.
func (m *model) mustPay(by dems.UserID, event dems.EventKey) bool {
	return roleOf(by) == "customer" && m.events[event.String()].details.Paid
}

// issue books the seats of a party, and returns it with its first ticket.
func (m *model) issue(customer dems.UserID, event dems.EventKey, party dems.Party) dems.Party {
	party.Ticket = m.lastTicket + 1
	for _, place := range eachPlace(party) {
		m.lastTicket++
		m.bookings = append(m.bookings, dems.Ticket{
			Number: m.lastTicket, Event: event, Customer: customer, Category: party.Category, OrderID: party.OrderID,
			Place: place,
		})
	}
	return m.shown(party)
}

func (m *model) void(tickets []dems.Ticket) {
	m.bookings = without(m.bookings, func(t *dems.Ticket) bool {
		return slices.ContainsFunc(tickets, func(other dems.Ticket) bool { return other.Number == t.Number })
	})
}

// take books seats of the command's event, in place of the customer's hold if there is one. It reports whether
// that hold was for other seats, or may have left a gap.
func (m *model) take(c dems.Command, seats uint32) (result dems.Result, isOther bool) {
	hold, isHeld := m.plainHold(c.Customer, c.Event)
	party := dems.Party{Seats: cmp.Or(seats, hold.Count()), Category: cmp.Or(c.Category, hold.Category)}
	isSame := isHeld && party.Seats == hold.Count() && party.Category == hold.Category

	isPart := m.hasTickets && isHeld && party.Seats < hold.Count() && party.Category == hold.Category

	m.dropHold(hold)
	code := dems.OK
	if !isSame && !isPart {
		code = m.judgeSingle(c, party)
	}
	seated := m.seatAlone(code, c, party, hold)
	if seated.Code != dems.OK {
		return seated, false
	}
	isSame = isSame && m.events[c.Event.String()].plan == nil

	m.stopWaiting(c.Customer, c.Event)
	party = m.issue(c.Customer, c.Event, seated.Party)
	return dems.Result{Outcome: dems.Booked, Booking: c.Event, Customer: c.Customer, Party: party}, isHeld && !isSame
}

func (m *model) book(c dems.Command) dems.Result {
	switch {
	case !m.exists(c.Event):
		return refused(dems.EventNotFound)
	case m.mustPay(c.By, c.Event):
		return refused(dems.ForbiddenRole)
	}

	result, hasFreed := m.take(c, c.Seats)
	if hasFreed {
		m.settle(c.Event)
	}
	return result
}

func (m *model) swap(c dems.Command) dems.Result {
	old := m.ticketsOf(c.Customer, c.OldEvent)
	switch {
	case len(old) == 0:
		return refused(dems.NotBooked)
	case c.Event == c.OldEvent:
		return refused(dems.SameEvent)
	case !m.exists(c.Event):
		return refused(dems.EventNotFound)
	case m.mustPay(c.By, c.Event), m.mustPay(c.By, c.OldEvent):
		return refused(dems.ForbiddenRole)
	case slices.ContainsFunc(old, func(t dems.Ticket) bool { return t.OrderID != "" }):
		return refused(dems.InOrder)
	}

	m.void(old)
	result, hasFreed := m.take(c, uint32(len(old)))
	if code := cmp.Or(result.Code, m.judgeCancelling(c.By, old)); code != dems.OK {
		return refused(code)
	}

	m.settle(c.OldEvent)
	if hasFreed {
		m.settle(c.Event)
	}
	result.Outcome, result.Old = dems.Swapped, c.OldEvent
	return result
}

// getBooking finds the event that a command means, which may leave the type out.
func (m *model) getBooking(c dems.Command) dems.Result {
	events := those(m.schedule(c.Customer), func(event *dems.EventKey) bool {
		return event.ID == c.Event.ID && (c.Event.Type == 0 || event.TypeString() == c.Event.TypeString())
	})

	switch len(events) {
	case 0:
		return refused(dems.NotBooked)
	case 1:
		return dems.Result{Booking: events[0], Customer: c.Customer, Tickets: m.wallet(c.Customer, events[0])}
	}
	return refused(dems.AmbiguousEventType)
}

func (m *model) cancel(c dems.Command) dems.Result {
	found := m.getBooking(c)
	tickets := m.ticketsOf(c.Customer, found.Booking)
	if code := cmp.Or(found.Code, m.judgeCancelling(c.By, tickets)); code != dems.OK {
		return refused(code)
	}

	m.giveBack(tickets)
	party := m.shown(partyOf(tickets))
	return dems.Result{Outcome: dems.Cancelled, Booking: found.Booking, Customer: c.Customer, Party: party}
}

// guestList returns the booked or the held seats of an event, all on one page. Held ones have no numbers.
func (m *model) guestList(c dems.Command) dems.Result {
	result := m.getEvent(c.Event)
	if c.OnlyHeld {
		for _, h := range m.holdsAt(c.Event) {
			seat := dems.Seat{Customer: h.Customer, Category: h.Category, OrderID: h.OrderID, Expires: h.Expires}
			for _, place := range eachPlace(h.Party) {
				seat.Place = place
				result.Seats = append(result.Seats, seat)
			}
		}
		return result
	}

	for _, t := range m.ticketsAt(c.Event) {
		result.Seats = append(result.Seats, dems.Seat{
			Number: t.Number, Customer: t.Customer, Category: t.Category, OrderID: t.OrderID, CheckedIn: t.CheckedIn,
			Outside: t.Outside, Place: t.Place,
		})
	}
	return result
}
