package traffic

import (
	"fmt"
	"math/rand/v2"

	"dems"
)

// This file adds numbered seats to a shop's traffic. Events with categories get a seating plan, and clients
// also replace tickets and check guests out.

// halls are the plans of a shop. Each row has the name of its category.
var halls = [][]dems.PlanRow{
	{{Row: "stalls", Category: "stalls", Places: "1-4 | 5,6"}, {Row: "student", Category: "student", Places: "1-3"}},
	{{Row: "stalls", Category: "stalls", Places: "5-1"}},
}

// pickedPlaces is the highest seat number that clients select in a row. Some rows are shorter, so some requests are for
// seats that do not exist.
const pickedPlaces = 5

// addPlan adds a seating plan to g, which must have a programme. It does not upload the plan.
func (g *group) addPlan(city dems.City, rows []dems.PlanRow) {
	id := fmt.Sprintf("%s:%s_%d", city, g.programme.name, len(g.plans)+1)
	g.plans = append(g.plans, &dems.Plan{ID: dems.PlanID(id), Rows: rows})
}

func putPlan(plan *dems.Plan) dems.Command {
	return dems.Command{Op: dems.PutPlan, By: manager(plan.ID.City(), 1), Plan: plan}
}

// addHalls gives the group's shop its seating plans.
func (g *group) addHalls() {
	for _, rows := range halls {
		g.addPlan(g.shop.events[0].ID.City, rows)
	}
	g.shop.plans = g.plans
}

// anyPlaces returns random seat numbers in category for one call in three. It returns "" for the other calls, and whenever
// category is empty or seats exceeds pickedPlaces. The cluster then chooses the seats.
func anyPlaces(category string, seats uint32, random *rand.Rand) dems.PlaceList {
	if category == "" || seats > pickedPlaces || random.IntN(3) > 0 {
		return ""
	}

	var names []string
	for _, number := range random.Perm(pickedPlaces)[:seats] {
		names = append(names, fmt.Sprintf("/%s/%d", category, number+1))
	}
	return dems.NewPlaceList(names...)
}

// varyInHallLocked randomly adds seat numbers and preconditions to c, or replaces it with a check-out, a
// replacement of a ticket, or an operation on a seating plan.
func (s *shop) varyInHallLocked(c *dems.Command, customer dems.UserID, random *rand.Rand) {
	switch choice := random.IntN(8); {
	case c.Op == dems.BookEvent, c.Op == dems.HoldSeat:
		c.Places, c.Apart = anyPlaces(c.Category, c.Seats, random), choice < 2
	case c.Op == dems.JoinWaitlist, c.Op == dems.SwapEvent:
		c.Apart = choice < 2

	case c.Op == dems.PutOrder, c.Op == dems.CancelOrder:
		for i, item := range c.OrderItems() {
			(*c.Items)[i].Places, (*c.Items)[i].Apart = anyPlaces(item.Category, item.Seats, random), choice < 2
		}
		for _, seen := range s.orders {
			if seen.ID == c.OrderID && seen.Customer == c.Customer && random.IntN(3) == 0 {
				c.If.Revision = seen.Revision
			}
		}

	case c.Op == dems.CheckIn && choice < 2:
		c.Op = dems.CheckOut
	case c.Op == dems.UndoCheckIn && choice < 2:
		*c = dems.Command{Op: dems.CheckOut, By: anyManager(c.Event.ID.City, random), Event: c.Event, All: true}
	case c.Op == dems.CancelTicket && choice < 1:
		c.Op = dems.GetTicket
	case c.Op == dems.CancelTicket && choice < 3:
		c.Op = dems.ReplaceTicket
	case c.Op == dems.CancelTicket && choice < 6:
		c.Op = dems.ReplaceTicket
		c.Customer = customer
		c.OrderID = fmt.Sprint(s.name, ":", random.IntN(2))

	case c.Op == dems.GetBookingSchedule && choice < 2:
		*c = putPlan(s.plans[random.IntN(len(s.plans))])
		if choice == 0 {
			c.Op, c.Plan = dems.RemovePlan, &dems.Plan{ID: c.Plan.ID}
		}
	}
}

// reseatLocked randomly makes a putOrder take over another held order (FromOrder), or replaces a read with reseatTicket.
func (s *shop) reseatLocked(c *dems.Command, random *rand.Rand) {
	if c.Op == dems.PutOrder && len(s.orders) > 0 && random.IntN(2) == 0 {
		cart := s.orders[random.IntN(len(s.orders))]
		if isOther := cart.Customer != c.Customer || cart.ID != c.OrderID; isOther && cart.State == dems.Held {
			c.By, c.FromOrder = anyManager(c.Customer.City, random), &dems.OrderKey{Customer: cart.Customer, ID: cart.ID}
		}
	}

	isRead := c.Op == dems.GetOrder || c.Op == dems.GetBookingSchedule
	if isRead && len(s.tickets) > 0 && random.IntN(2) == 0 {
		t := s.tickets[random.IntN(len(s.tickets))]
		place := fmt.Sprintf("/%s/%d", t.Category, 1+random.IntN(pickedPlaces))
		*c = dems.Command{Op: dems.ReseatTicket, By: t.Customer, Party: dems.Party{Ticket: t.Number}, Place: place}
		if random.IntN(2) == 0 {
			c.By, c.Exchange = anyManager(t.Event.ID.City, random), true
		}
	}
}
