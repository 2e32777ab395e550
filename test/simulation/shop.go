package simulation

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"dems"
	"dems/internal/wait"
)

// A shop sells several seats at once: in orders, in categories and to parties that wait. Doors scan its
// tickets, and those that the box office has sold.

const (
	shopEvents    = 3
	shopCustomers = 7
	// crowdSize is how many customers want an event of three seats at once.
	crowdSize = 6
	// shopLines is how many single commands the shop sends at once, and shopInterval the longest pause before the next.
	shopLines    = 32
	shopInterval = 1200 * time.Millisecond
	// shopIsOpen is in the trace of a run with a shop.
	shopIsOpen = "the shop is open"
)

var webshop = dems.UserID{City: dems.City{'T', 'O', 'R'}, Role: dems.Shop, Name: "webshop"}

// stall is what the customers had at some moment. Commands are drawn from it, so that most name something that
// exists. It is never changed.
type stall struct {
	tickets []dems.Ticket // with their customers
	holds   []dems.Hold
}

// shopEvent returns an event that can replace those with lower numbers. The first two mostly have categories.
func shopEvent(number int) dems.EventKey {
	event := testEvent(1)
	event.Type = dems.EventTypes[2]
	event.ID.Date.Month = 9
	event.ID.Date.Day = uint8(1 + number)
	return event
}

// shopCustomer returns a customer who is at home at the shop's events, but for the last.
func shopCustomer(number int) dems.UserID {
	if number == shopCustomers-1 {
		return programmeCustomers[0]
	}
	return dems.UserID{City: shopEvent(0).ID.City, Role: dems.Customer, Name: fmt.Sprint("buyer-", number)}
}

// readStall returns what the customers of the shop and of the box office have at present.
func (o *office) readStall() *stall {
	var customers []dems.UserID
	for number := range shopCustomers {
		customers = append(customers, shopCustomer(number))
	}
	for number := range officeCustomers {
		customers = append(customers, testCustomer(100+number))
	}

	s := new(stall)
	for _, customer := range customers {
		schedule := o.history.schedule(customer)
		s.holds = append(s.holds, schedule.Holds...)
		for _, ticket := range schedule.Tickets {
			ticket.Customer = customer
			s.tickets = append(s.tickets, ticket)
		}
	}
	return s
}

// runShop sends commands of the shop to any front end until ctx ends. Nobody asks again for what stays unanswered;
// the seller and the streamer, which also draw from the stall, do.
func (o *office) runShop(ctx context.Context) {
	random := o.stream(shopStream)
	for wait.For(ctx, upTo(random, shopInterval)) {
		o.trade(ctx, random)
	}
}

// trade sends one round of the shop's commands.
func (o *office) trade(ctx context.Context, random *rand.Rand) {
	s, round := o.readStall(), o.shopRounds
	o.shopRounds++
	o.stall.Store(s)
	o.logger.Info(shopIsOpen)

	lines := slices.Concat(movingOver(), s.interval(random), lateOpening(), s.reseating(random), signingIn())
	for number := range shopEvents {
		put := withSeating(shopPut(shopEvent(number), random), random)
		put.If.Absent = true
		lines = append(lines, put)
	}
	for range shopLines - shopEvents {
		lines = append(lines, s.command(random))
	}
	lines = slices.Concat(lines, s.admission(random), crowd(random), secondThoughts(round))
	if round%4 == 0 {
		lines = append(lines, newRules()...)
	}

	core, skew := o.frontEnd(random)
	if !o.history.hasPlan.Load() { // a plan is a batch of its own
		put := dems.Command{Op: dems.PutPlan, By: managerOf(shopEvent(0)), Plan: new(*shopPlan)}
		put.Plan.Drawing = &dems.Drawing{Positions: slices.Repeat([]dems.Point{{int32(round), -1}}, stallsPlaces)}
		o.sendAtOnce(ctx, core, skew, fmt.Sprint("plan-", round), []dems.Command{put})
	}
	o.sendAtOnce(ctx, core, skew, fmt.Sprint("shop-", round), lines)
}

func shopPut(event dems.EventKey, random *rand.Rand) dems.Command {
	details := dems.Details{
		SeatsPerCustomer: 3 + random.Uint32N(3), OfferSeconds: random.Uint32N(2), Paid: random.IntN(6) == 0,
	}
	if shopCategory(event, random) != "" {
		details.Categories = pick(random, []dems.Categories{"stalls=6,student=2", "stalls=5,student=3"})
	}

	return dems.Command{
		Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 5 + random.Uint32N(3),
		Patch: dems.NewPatch(details, dems.ParamCategories, dems.ParamPaid, dems.ParamOfferSeconds),
	}
}

// shopCategory returns a category that an event is likely to have, or sometimes one that it is not.
func shopCategory(event dems.EventKey, random *rand.Rand) string {
	hasCategories := event == shopEvent(0) || event == shopEvent(1)
	if hasCategories == (random.IntN(20) == 0) {
		return ""
	}
	return pick(random, []string{"stalls", "student"})
}

func pick[T any](random *rand.Rand, list []T) T { return list[random.IntN(len(list))] }

// agent returns a customer, or somebody who acts for it.
func agent(customer dems.UserID, random *rand.Rand) dems.UserID {
	return pick(random, []dems.UserID{customer, customer, webshop, webshop, webshop, managerOf(shopEvent(0))})
}

// command draws a command of the shop or of a door.
func (s *stall) command(random *rand.Rand) dems.Command {
	return withSeating(s.basicCommand(random), random)
}

func (s *stall) basicCommand(random *rand.Rand) dems.Command {
	event, customer := shopEvent(random.IntN(shopEvents)), shopCustomer(random.IntN(shopCustomers))
	c := dems.Command{By: agent(customer, random), Customer: customer, Event: event}
	party := dems.Party{Seats: 1 + random.Uint32N(3), Category: shopCategory(event, random)}

	switch choice := random.IntN(64); {
	case choice < 22:
		return s.orderCommand(customer, random)
	case choice < 32 && len(s.tickets) > 0:
		return s.ticketCommand(random)
	case choice < 46:
		c.Op, c.Party = dems.JoinWaitlist, party
	case choice < 49:
		c.Op = dems.HoldSeat
		c.Party = party
		c.Seconds = 1 + random.Uint32N(2)
	case choice < 51:
		c.Op, c.Party = dems.BookEvent, party
	case choice < 57:
		c.Op = dems.CancelEvent
	case choice < 58:
		c.Op = dems.SwapEvent
		c.Category = party.Category
		c.OldEvent = shopEvent(random.IntN(shopEvents))
	case choice < 59:
		c.Op = pick(random, []dems.Op{dems.ReleaseHold, dems.LeaveWaitlist})
	case choice < 60:
		c.Op, c.Event = dems.GetBookingSchedule, dems.EventKey{}
	case choice < 61:
		return dems.Command{
			Op: dems.ListBookings, By: managerOf(event), Event: event, Limit: dems.DefaultPage, OnlyHeld: random.IntN(2) == 0,
		}
	case choice < 63:
		return shopPut(event, random)
	default:
		return dems.Command{Op: dems.RemoveEvent, By: managerOf(event), Event: event}
	}
	return c
}

// orderCommand draws an operation on an order. Every second one begins with some seats that a customer has: those
// of an order, or a hold or an offer that an order then takes over.
func (s *stall) orderCommand(customer dems.UserID, random *rand.Rand) dems.Command {
	id, items := pick(random, []string{"a", "b"}), []dems.Item(nil)
	switch choice := random.IntN(4); {
	case choice == 0 && len(s.holds) > 0:
		h := pick(random, s.holds)
		customer, id = h.Customer, cmp.Or(h.OrderID, id)
		items = append(items, dems.Item{Event: h.Event, Seats: h.Seats, Category: h.Category})
	case choice == 1 && len(s.tickets) > 0:
		t := pick(random, s.tickets)
		customer, id = t.Customer, cmp.Or(t.OrderID, id)
		items = append(items, dems.Item{Event: t.Event, Seats: 1 + random.Uint32N(2), Category: t.Category})
	}

	c := dems.Command{Op: dems.PutOrder, By: agent(customer, random), Customer: customer, Party: dems.Party{OrderID: id}}
	switch random.IntN(8) {
	case 0:
		c.Op = dems.GetOrder
		return c
	case 1, 2:
		c.Op, c.OnlyHeld = dems.CancelOrder, random.IntN(4) == 0
		return c
	}

	for count := 1 + random.IntN(3); len(items) < count; {
		item := dems.Item{Event: shopEvent(random.IntN(shopEvents)), Seats: 1 + random.Uint32N(3)/2}
		item.Category = shopCategory(item.Event, random)

		isSame := func(other dems.Item) bool { return other.Event == item.Event && other.Category == item.Category }
		if !slices.ContainsFunc(items, isSame) {
			items = append(items, item)
		}
	}
	c.Items, c.Seconds = &items, random.Uint32N(2)
	return c
}

// ticketCommand draws an operation on a ticket, mostly on one of the first. So tickets are scanned again.
func (s *stall) ticketCommand(random *rand.Rand) dems.Command {
	ticket := s.tickets[min(random.IntN(len(s.tickets)), random.IntN(len(s.tickets)))]
	c := dems.Command{Op: dems.CheckIn, Event: ticket.Event, Code: ticket.Code}

	switch choice := random.IntN(16); {
	case choice < 2:
		return dems.Command{Op: dems.CancelTicket, By: agent(ticket.Customer, random), Party: dems.Party{Ticket: ticket.Number}}
	case choice < 5:
		c.Op = dems.UndoCheckIn
		c.Code = dems.TicketCode{}
		c.Ticket = ticket.Number
	case choice < 6:
		c.Code[0]++
	case choice < 7:
		c.Event = shopEvent(random.IntN(shopEvents))
	}

	c.By = anyDoor(c.Event, random)
	return c
}

func anyDoor(event dems.EventKey, random *rand.Rand) dems.UserID {
	return dems.UserID{City: event.ID.City, Role: dems.Door, Name: fmt.Sprint("gate-", random.IntN(3))}
}

// admission returns two scans of one ticket, and every second time the undoing of the first.
func (s *stall) admission(random *rand.Rand) (commands []dems.Command) {
	if len(s.tickets) == 0 {
		return nil
	}

	ticket := pick(random, s.tickets)
	event := ticket.Event
	for range 2 {
		commands = append(commands, dems.Command{Op: dems.CheckIn, By: anyDoor(event, random), Event: event, Code: ticket.Code})
	}

	undo := dems.Command{Op: dems.UndoCheckIn, By: anyDoor(event, random), Event: event}
	undo.Ticket = ticket.Number
	if random.IntN(2) == 0 {
		commands = append(commands, undo)
	}
	return commands
}

// crowd returns commands by which parties of different sizes book a small event or wait for it, and some of them
// cancel. So freed seats fit some who wait, and not others.
func crowd(random *rand.Rand) []dems.Command {
	event := shopEvent(shopEvents)
	commands := []dems.Command{{
		Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 3,
		Patch: dems.NewPatch(dems.Details{SeatsPerCustomer: 3}),
	}}
	add := func(op dems.Op, number int, seats uint32) {
		customer := dems.UserID{City: event.ID.City, Role: dems.Customer, Name: fmt.Sprint("guest-", number)}
		commands = append(commands, dems.Command{
			Op: op, By: customer, Customer: customer, Event: event, Party: dems.Party{Seats: seats},
		})
	}

	for number := range crowdSize {
		seats := pick(random, []uint32{1, 1, 2, 3})
		add(dems.BookEvent, number, seats)
		add(dems.JoinWaitlist, number, seats)
	}
	for _, number := range random.Perm(crowdSize)[1:] {
		add(dems.CancelEvent, number, 0)
	}
	return commands
}

// newRules returns commands that change an event so that the parties who wait for it can never fit.
func newRules() []dems.Command {
	event := shopEvent(shopEvents + 1)
	put := func(details dems.Details) dems.Command {
		return dems.Command{
			Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 2,
			Patch: dems.NewPatch(details, dems.ParamCategories),
		}
	}
	ask := func(op dems.Op, number int, seats uint32) dems.Command {
		customer := shopCustomer(number)
		return dems.Command{Op: op, By: webshop, Customer: customer, Event: event, Party: dems.Party{Seats: seats}}
	}

	return []dems.Command{
		put(dems.Details{SeatsPerCustomer: 2}),
		ask(dems.BookEvent, 0, 2), ask(dems.JoinWaitlist, 1, 2), ask(dems.JoinWaitlist, 2, 1),
		put(dems.Details{SeatsPerCustomer: 1}), put(dems.Details{Categories: "stalls=1"}),
		{Op: dems.RemoveEvent, By: managerOf(event), Event: event, Bookings: dems.CancelBookings},
	}
}

// secondThoughts returns commands by which one customer holds an order of two items and never comes back, and another
// books two seats and gives one up. The shop's other orders seldom stay untouched, or find room, for that.
func secondThoughts(round int) []dems.Command {
	event := shopEvent(shopEvents + 2)
	order := func(name, id string, seconds uint32, items ...dems.Item) dems.Command {
		customer := dems.UserID{City: event.ID.City, Role: dems.Customer, Name: name}
		return dems.Command{
			Op: dems.PutOrder, By: customer, Customer: customer, Items: &items, Seconds: seconds, Party: dems.Party{OrderID: id},
		}
	}
	item := func(category string, seats uint32) dems.Item {
		return dems.Item{Event: event, Seats: seats, Category: category}
	}

	return []dems.Command{
		{
			Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 4,
			Patch: dems.NewPatch(dems.Details{SeatsPerCustomer: 2, Categories: "left=1,middle=2,right=1"}),
		},
		order("dawdler", fmt.Sprint("cart-", round), 1, item("left", 1), item("right", 1)),
		order("doubter", "a", 0, item("middle", 2)),
		order("doubter", "a", 0, item("middle", 1)),
	}
}
