package simulation

import (
	"fmt"
	"math/rand/v2"
	"time"

	"dems"
)

// The shop's stalls are numbered, and its tickets are passed on and checked out.

// stallsPlaces is how many places the shop's plan has.
const stallsPlaces = 6

var shopPlan = &dems.Plan{
	ID:   dems.PlanID(shopEvent(0).ID.City.String() + ":hall"),
	Rows: []dems.PlanRow{{Row: "Ä", Category: "stalls", Places: "1-4 | 5,6"}},
}

// stalls returns some places of the shop's plan, counted from 0.
func stalls(numbers ...int) dems.PlaceList {
	var names []string
	for _, number := range numbers {
		names = append(names, fmt.Sprint("/Ä/", number+1))
	}
	return dems.NewPlaceList(names...)
}

// withSeating adds plans, numbered seats and conditions to a command of the shop, or turns it into another operation on
// the same ticket.
func withSeating(c dems.Command, random *rand.Rand) dems.Command {
	switch choice := random.IntN(8); {
	case c.Op == dems.AddEvent && c.Patch.Details.Categories != "" && choice > 0:
		details := c.Patch.Details
		details.Plan, details.Blocked = shopPlan.ID, stalls(random.Perm(stallsPlaces)[:choice%2]...)
		c.Patch = dems.NewPatch(details, dems.ParamBlocked, dems.ParamPaid, dems.ParamOfferSeconds)
		if choice == 7 {
			c.Capacity = 0 // it stays if it is stated, and else follows
		}
	case c.Op == dems.JoinWaitlist, c.Op == dems.BookEvent, c.Op == dems.HoldSeat, c.Op == dems.SwapEvent:
		c.Apart = choice < 2

	case c.Op == dems.PutOrder && choice < 3:
		for i, item := range *c.Items {
			if item.Category == "stalls" {
				(*c.Items)[i].Places = stalls(random.Perm(stallsPlaces)[:item.Seats]...)
			}
		}
	case c.Op == dems.PutOrder && choice < 4:
		c.If = pick(random, []dems.Precondition{{Absent: true}, {Exists: true}, {Revision: 1}})

	case c.Op == dems.CheckIn && choice < 2:
		c.Op = dems.CheckOut
	case c.Op == dems.UndoCheckIn && choice < 2:
		return dems.Command{Op: dems.CheckOut, By: managerOf(c.Event), Event: c.Event, All: true}
	case c.Op == dems.CancelTicket && choice < 5:
		c.Op = pick(random, []dems.Op{dems.GetTicket, dems.ReplaceTicket})
	case c.Op == dems.ListBookings && choice < 2:
		return dems.Command{Op: dems.RemovePlan, By: c.By, Plan: &dems.Plan{ID: shopPlan.ID}}
	}
	return c
}

// movingOver returns commands by which an order leaves only single places. One customer picks a
// place of that order, and a pair waits. Then the order moves over, which opens a gap although it frees no seat.
func movingOver() []dems.Command {
	event := shopEvent(shopEvents + 3)
	order := func(number int, places dems.PlaceList) dems.Command {
		return dems.Command{
			Op: dems.PutOrder, By: webshop, Customer: shopCustomer(number), Party: dems.Party{OrderID: "row"},
			Items: &[]dems.Item{{Event: event, Seats: uint32(places.Len()), Category: "stalls", Places: places}},
		}
	}
	patch := dems.NewPatch(dems.Details{SeatsPerCustomer: 3, Plan: shopPlan.ID})
	pair := dems.Party{Seats: 2, Category: "stalls"}

	return []dems.Command{
		{Op: dems.AddEvent, By: managerOf(event), Event: event, Patch: patch},
		order(0, stalls(1, 2, 4)), order(1, stalls(1)),
		{Op: dems.JoinWaitlist, By: webshop, Customer: shopCustomer(2), Event: event, Party: pair},
		order(0, stalls(0, 1, 4)),
		{Op: dems.RemoveEvent, By: managerOf(event), Event: event, Bookings: dems.CancelBookings},
	}
}

// interval returns commands by which a ticket is passed on and its former code is scanned. Another guest steps out,
// and is scanned twice on the way back.
func (s *stall) interval(random *rand.Rand) []dems.Command {
	if len(s.tickets) == 0 {
		return nil
	}

	scan := func(op dems.Op, t dems.Ticket) dems.Command {
		return dems.Command{Op: op, By: anyDoor(t.Event, random), Event: t.Event, Code: t.Code}
	}
	given, guest := pick(random, s.tickets), pick(random, s.tickets)
	transfer := dems.Command{Op: dems.ReplaceTicket, By: webshop, Customer: shopCustomer(random.IntN(shopCustomers))}
	transfer.Ticket = given.Number

	return []dems.Command{
		transfer, scan(dems.CheckIn, given),
		scan(dems.CheckIn, guest), scan(dems.CheckOut, guest), scan(dems.CheckIn, guest), scan(dems.CheckIn, guest),
	}
}

// lateOpening returns commands that make room for a waiting customer, and put the opening of sales off for a moment.
func lateOpening() []dems.Command {
	event := shopEvent(shopEvents + 4)
	later := dems.NewPatch(dems.Details{Opens: time.Now().Add(shopInterval / 3), OfferSeconds: 1})

	return []dems.Command{
		{Op: dems.RemoveEvent, By: managerOf(event), Event: event, Bookings: dems.CancelBookings},
		{Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 1},
		{Op: dems.BookEvent, By: webshop, Customer: shopCustomer(0), Event: event},
		{Op: dems.JoinWaitlist, By: webshop, Customer: shopCustomer(1), Event: event},
		{Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 2, Patch: later},
	}
}

// reseating returns commands that give some tickets other places.
func (s *stall) reseating(random *rand.Rand) (commands []dems.Command) {
	for _, t := range s.tickets {
		if t.Event == shopEvent(0) || t.Event == shopEvent(1) {
			commands = append(commands, dems.Command{
				Op: dems.ReseatTicket, By: managerOf(t.Event), Party: dems.Party{Ticket: t.Number},
				Place: string(stalls(random.IntN(stallsPlaces))), Exchange: random.IntN(3) > 0,
			})
		}
	}
	return commands[:min(len(commands), 4)]
}

// signingIn returns commands by which two customers take over a part of one cart, while two others wait.
// The first of those does not fit.
func signingIn() []dems.Command {
	event := shopEvent(shopEvents + 3)
	order := func(number int, seats, seconds uint32, from *dems.OrderKey) dems.Command {
		return dems.Command{
			Op: dems.PutOrder, By: webshop, Customer: shopCustomer(number), Party: dems.Party{OrderID: "guest"},
			Items: &[]dems.Item{{Event: event, Seats: seats, Category: "stalls", Apart: true}}, Seconds: seconds, FromOrder: from,
		}
	}
	patch := dems.NewPatch(dems.Details{SeatsPerCustomer: stallsPlaces, Plan: shopPlan.ID})
	cart := &dems.OrderKey{Customer: shopCustomer(0), ID: "guest"}
	wholeHall := dems.Party{Category: "stalls", Seats: stallsPlaces, Apart: true}

	return []dems.Command{
		{Op: dems.AddEvent, By: managerOf(event), Event: event, Patch: patch},
		order(0, stallsPlaces, 2, nil),
		{Op: dems.JoinWaitlist, By: webshop, Customer: shopCustomer(4), Event: event, Party: wholeHall},
		{Op: dems.JoinWaitlist, By: webshop, Customer: shopCustomer(2), Event: event, Party: dems.Party{Category: "stalls"}},
		order(1, 3, 0, cart), order(3, 3, 0, cart),
		{Op: dems.RemoveEvent, By: managerOf(event), Event: event, Bookings: dems.CancelBookings},
	}
}
