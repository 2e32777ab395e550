package fsm

import (
	"fmt"
	"slices"
	"time"

	"dems"
)

// This file generates random commands for orders and tickets. Most are for nine events of about a dozen seats, three in
// each city. Six of them are also popular at level 2, so they have older tickets and waiting lists. Most commands are
// chosen to suit the state, or few would succeed. The odds are arbitrary; see random_test.go.

var (
	orderOps = []dems.Op{
		dems.PutOrder, dems.GetOrder, dems.CancelOrder, dems.CancelTicket, dems.CheckIn, dems.UndoCheckIn,
	}
	// orderIDs are the same for all customers. Two differ only in case.
	orderIDs        = []string{"a", "A", "cart:1"}
	categoryChoices = []dems.Categories{
		"balcony=4,stalls=8", "balcony=4,stalls=8", "balcony=7,stalls=12", "balcony=2,stalls=5", "stalls=9",
		"balcony=5,box=0,stalls=9", "balcony=6,box=2,stalls=10",
	}
)

// ticketedEvent returns one of those nine events.
func (c *comparison) ticketedEvent() dems.EventKey {
	if c.random.IntN(3) == 0 {
		return dems.KeyOf("seminar", dems.EventID{City: c.city(), Name: "a"})
	}
	return key("seminar", c.city().String()+c.anyWord("M", "A")+"100519")
}

func (c *comparison) oneIn(times int) bool { return c.random.IntN(times) == 0 }

func (c *comparison) shop() dems.UserID {
	return dems.UserID{City: c.city(), Role: dems.Shop, Name: "web"}
}

// senderFor returns a user to send a request for customer. Usually that user has the permission.
func (c *comparison) senderFor(customer dems.UserID) dems.UserID {
	switch roll := c.random.IntN(40); {
	case roll < 20:
		return customer
	case roll < 32:
		return c.shop()
	case roll < 38:
		return c.manager()
	}
	return c.anybody()
}

func (c *comparison) anybody() dems.UserID {
	door := dems.UserID{City: c.city(), Role: dems.Door, Name: "gate"}
	return anyOf(c, []dems.UserID{c.customer(), c.manager(), c.shop(), door})
}

// doorOf returns, mostly, a user who checks in at an event.
func (c *comparison) doorOf(event dems.EventKey) dems.UserID {
	switch c.random.IntN(10) {
	case 0:
		return c.anybody()
	case 1:
		return c.managerOf(event)
	}
	return dems.UserID{City: event.ID.City, Role: dems.Door, Name: c.anyWord("gate", "gate-2")}
}

func (c *comparison) seatCount() uint32 { return anyOf(c, []uint32{1, 1, 1, 2, 2, 3, 4}) }

// categoryOf returns a category to request at event. Usually it is a valid one.
func (c *comparison) categoryOf(event dems.EventKey) string {
	switch {
	case c.oneIn(25):
		return c.anyWord("", "box", "stalls")
	case shownDetails(c.model.event(event)).Categories == "":
		return ""
	}
	return c.anyWord("balcony", "stalls", "stalls")
}

// ordersOperation returns an operation on orders, tickets or several seats.
func (c *comparison) ordersOperation() dems.Command {
	switch roll := c.random.IntN(100); {
	case roll < 12:
		return c.seating()
	case roll < 13:
		return c.removal(dems.RemoveEvent, c.event())
	case roll < 14:
		command := c.level2Operation(c.anybody(), c.customer())
		command.By = c.anybody()
		return command
	case roll < 44:
		return c.partyOperation()
	case roll < 54:
		return c.newOrder()
	case roll < 58:
		return c.takeOver()
	case roll < 75:
		return c.changeOrder()
	case roll < 81:
		return c.endOrder()
	}
	return c.ticketOperation()
}

// seating returns an addEvent that changes the seats per customer, and perhaps the categories or whether the event is
// paid. Some clear the sales window, which puts the event on sale again.
func (c *comparison) seating() dems.Command {
	event := c.event()
	command := dems.Command{Op: dems.AddEvent, By: c.managerOf(event), Event: event}
	command.Capacity = uint32(4 + c.random.IntN(14))

	details, cleared := dems.Details{SeatsPerCustomer: anyOf(c, []uint32{1, 2, 4, 6, 6, 100})}, []dems.Parameter(nil)
	if event.ID.IsOwn() {
		details.Date, details.Title = anyOf(c, days), "Hamlet"
	}

	switch roll := c.random.IntN(10); {
	case roll < 4:
		details.Categories = anyOf(c, categoryChoices)
	case roll < 5:
		cleared = []dems.Parameter{dems.ParamCategories, dems.ParamOfferSeconds}
	case roll < 6:
		details.Paid = true
	default:
		cleared = []dems.Parameter{dems.ParamPaid, dems.ParamOpens, dems.ParamCloses, dems.ParamEndDate}
	}

	command.Patch = dems.NewPatch(details, cleared...)
	return command
}

// crowdedEvent returns the event with the fewest free seats among a few.
func (c *comparison) crowdedEvent() dems.EventKey {
	crowded, fewest := c.event(), uint32(dems.MaxCapacity)
	for range 4 {
		if e := c.model.event(c.event()); e.Capacity > 0 && e.Available() < fewest {
			crowded, fewest = e.Key, e.Available()
		}
	}
	return crowded
}

// partyOperation returns a booking, a hold, a wait or a swap with seats and category. Its customer often holds
// seats of the event, or waits for some.
func (c *comparison) partyOperation() dems.Command {
	op := anyOf(c, []dems.Op{dems.BookEvent, dems.HoldSeat, dems.SwapEvent})
	command := dems.Command{Op: op, Customer: c.customer(), Event: c.event()}
	switch m := c.model.all(); {
	case c.oneIn(2):
		command.Op, command.Event = dems.JoinWaitlist, c.crowdedEvent()
	case len(m.Holds) > 0 && c.oneIn(2):
		h := anyOf(c, m.Holds)
		command.Customer, command.Event = h.Customer, h.Event
	case len(m.Waits) > 0 && c.oneIn(4):
		w := anyOf(c, m.Waits)
		command.Customer, command.Event = w.Customer, w.Event
	}

	command.By = c.senderFor(command.Customer)
	isHeld := slices.ContainsFunc(c.model.all().Holds, func(h dems.Hold) bool {
		return h.Customer == command.Customer && h.Event == command.Event && h.OrderID == ""
	})
	if !isHeld || c.oneIn(2) {
		command.Category = c.categoryOf(command.Event)
	}
	if !c.oneIn(4) {
		command.Seats = c.seatCount()
	}

	switch command.Op {
	case dems.HoldSeat:
		command.Seconds = uint32(1 + c.random.IntN(12))
	case dems.SwapEvent:
		command.Seats, command.OldEvent = 0, c.bookedEvent(command.Customer)
	}
	return command
}

// withItem inserts a random item for event into items, unless they already have one with that event and category.
func (c *comparison) withItem(items []dems.Item, event dems.EventKey) []dems.Item {
	item := dems.Item{Event: event, Seats: c.seatCount(), Category: c.categoryOf(event)}
	if indexOfItem(items, item.Event, item.Category) >= 0 {
		return items
	}
	return slices.Insert(items, c.random.IntN(len(items)+1), item)
}

func (c *comparison) orderOf(customer dems.UserID, id string, items []dems.Item, isHeld bool) dems.Command {
	command := dems.Command{Op: dems.PutOrder, By: c.senderFor(customer), Customer: customer, Items: &items}
	command.OrderID = id
	if isHeld {
		command.Seconds = anyOf(c, []uint32{1, 2, 3, 5, 5, 8, 8, 12, 3599, 3600}) // soon over, or near MaxHoldSeconds
	}
	return command
}

// newOrder returns an order of up to three items, often for a customer who holds or waits for one of them.
func (c *comparison) newOrder() dems.Command {
	customer, items := c.customer(), c.withItem(nil, c.event())
	switch m := c.model.all(); {
	case len(m.Holds) > 0 && c.oneIn(3):
		h := anyOf(c, m.Holds)
		customer, items = h.Customer, []dems.Item{{Event: h.Event, Seats: c.seatCount(), Category: h.Category}}
	case len(m.Waits) > 0 && c.oneIn(4):
		w := anyOf(c, m.Waits)
		customer, items = w.Customer, c.withItem(nil, w.Event)
	}

	for range c.random.IntN(3) {
		items = c.withItem(items, anyOf(c, []dems.EventKey{items[0].Event, c.event(), c.event()}))
	}
	return c.orderOf(customer, anyOf(c, orderIDs), items, c.oneIn(2))
}

// takeOver returns a PUT that adds the customer's plain hold or offer to an order that exists.
func (c *comparison) takeOver() dems.Command {
	for _, h := range c.model.all().Holds {
		orders := filter(c.model.all().Orders, func(o *dems.Order) bool { return o.Customer == h.Customer })
		if h.OrderID != "" || len(orders) == 0 {
			continue
		}

		o := anyOf(c, orders)
		item := dems.Item{Event: h.Event, Seats: anyOf(c, []uint32{h.Count(), c.seatCount()}), Category: h.Category}
		return c.orderOf(o.Customer, o.ID, append(itemsOf(o), item), o.State == dems.Held && c.oneIn(2))
	}
	return c.newOrder()
}

// changeOrder returns a PUT of an order that exists: the same, or with other seats or items.
func (c *comparison) changeOrder() dems.Command {
	if len(c.model.all().Orders) == 0 {
		return c.newOrder()
	}

	o := anyOf(c, c.model.all().Orders)
	items, at := itemsOf(o), c.random.IntN(len(o.Items))
	switch c.random.IntN(7) {
	case 0, 1:
		items[at].Seats = c.seatCount()
	case 2:
		items = c.withItem(items, c.event())
	case 3:
		items = c.withItem(slices.Delete(items, at, at+1), c.event())
	case 4:
		items = c.withItem(slices.Delete(items, at, at+1), o.Items[at].Event)
	case 5:
		slices.Reverse(items)
	}
	return c.orderOf(o.Customer, o.ID, items, o.State == dems.Held && !c.oneIn(3) || c.oneIn(15))
}

// anyOrder returns a getOrder, mostly of an order that exists.
func (c *comparison) anyOrder() dems.Command {
	command := orderQuery(c.customer(), anyOf(c, orderIDs))
	if len(c.model.all().Orders) > 0 && !c.oneIn(5) {
		o := anyOf(c, c.model.all().Orders)
		command = orderQuery(o.Customer, o.ID)
	}

	command.By = c.senderFor(command.Customer)
	return command
}

func (c *comparison) endOrder() dems.Command {
	command := c.anyOrder()
	if !c.oneIn(6) {
		command.Op, command.OnlyHeld = dems.CancelOrder, c.oneIn(3)
	}
	return command
}

// anyTicket returns a ticket that exists, often one that is checked in, or else any number.
func (c *comparison) anyTicket() dems.Ticket {
	admitted := filter(c.model.all().Tickets, isCheckedIn)
	switch {
	case len(c.model.all().Tickets) == 0 || c.oneIn(6):
		return dems.Ticket{Number: 1 + c.random.Uint64N(c.model.LastTicket+2), Event: c.event(), Customer: c.customer()} // perhaps not issued yet
	case len(admitted) > 0 && c.oneIn(4):
		return anyOf(c, admitted)
	}
	return anyOf(c, c.model.all().Tickets)
}

func (c *comparison) ticketOperation() dems.Command {
	t := c.anyTicket()
	if c.oneIn(10) {
		t.Event = c.event()
	}

	number := dems.Party{Ticket: t.Number}
	switch roll := c.random.IntN(10); {
	case roll < 2:
		return dems.Command{Op: dems.CancelTicket, By: c.senderFor(t.Customer), Party: number}
	case roll < 3:
		return dems.Command{Op: dems.CancelEvent, By: c.senderFor(t.Customer), Customer: t.Customer, Event: t.Event}
	case roll < 5:
		return dems.Command{Op: dems.UndoCheckIn, By: c.doorOf(t.Event), Event: t.Event, Party: number}
	}
	return dems.Command{Op: dems.CheckIn, By: c.doorOf(t.Event), Event: t.Event, Code: c.scan(t)}
}

// scan returns the code of a ticket, which its customer looks up if need be, or sometimes a false one.
func (c *comparison) scan(t dems.Ticket) dems.TicketCode {
	if c.model.codes[t.Number] == (dems.TicketCode{}) {
		c.compareQuery(dems.Command{Op: dems.GetBookingSchedule, By: t.Customer, Customer: t.Customer})
	}

	code := c.model.codes[t.Number]
	switch {
	case len(c.strayCodes) > 0 && c.oneIn(10):
		return anyOf(c, c.strayCodes)
	case code == dems.TicketCode{} || c.oneIn(20):
		code[c.random.IntN(len(code))] ^= 1 << c.random.IntN(8)
	}
	return code
}

// exceedHeldOrderLimit returns commands with which a customer holds MaxHolds orders, and then tries another order and a plain hold.
func (c *comparison) exceedHeldOrderLimit() []dems.Command {
	const event = "seminar/TORM010821"
	customer, items := user("TORC:rush"), []dems.Item{{Event: key("seminar", "TORM010821"), Seats: 9}}
	commands := []dems.Command{putEvent(event, 100, dems.Details{SeatsPerCustomer: 100})}

	for number := range dems.MaxHolds + 2 {
		command := dems.Command{Op: dems.PutOrder, By: customer, Customer: customer, Items: &items, Seconds: 2}
		command.OrderID = fmt.Sprint(number % (dems.MaxHolds + 1)) // the last extends the first
		commands = append(commands, command)
	}

	const other = "seminar/TORA010821"
	return c.timed(append(commands, putEvent(other, 1, dems.Details{}), holdSeat("TORC:rush", other, 2*time.Second)))
}
