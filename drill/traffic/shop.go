package traffic

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"

	"dems"
	"dems/drill/history"
)

// remembered is how many of the last tickets and orders the clients of a group use.
const remembered = 6

// categoryLists are the categories of events. The quotas of each list add up to more than most events' capacity.
var categoryLists = []dems.Categories{"stalls=5,student=2", "stalls=4,student=3", "stalls=6,student=2", "stalls=6"}

// shop is what the clients of a group have seen of its orders and tickets. It is safe for concurrent use.
type shop struct {
	name   string          // begins the IDs of its orders, so that no other group has them
	events []dems.EventKey // most requests go to these. Those at even indexes usually have categories
	plans  []*dems.Plan    // for the events with categories

	mu      sync.Mutex
	orders  []dems.Order  // the most recent ones; like the tickets, they may no longer exist
	tickets []dems.Ticket // with event, customer and code
}

// newShop returns the shop of g, which must use custom IDs (g.programme is not nil). Its events have the same type
// and city, so a removal can move bookings between them.
func newShop(g *group) *shop {
	first := g.events[0]
	isOther := func(e dems.EventKey) bool { return !e.SameType(first) || e.ID.City != first.ID.City }
	return &shop{name: g.programme.name, events: slices.DeleteFunc(slices.Clone(g.events), isOther)}
}

// learn remembers the order and the tickets of a response. The response must already be in the history, because the
// linearizability model must see a ticket issued before a request uses it.
func (s *shop) learn(k *task) {
	if k.Outcome != history.Answered {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	remember := func(ticket dems.Ticket, event dems.EventKey) {
		if code, isShown := k.codes[ticket.Number]; isShown {
			ticket.Code = code
			ticket.Event = event
			ticket.Customer = cmp.Or(ticket.Customer, k.Command.Customer)
			s.tickets = appendRecent(s.tickets, ticket)
		}
	}
	for _, ticket := range k.Result.Tickets {
		remember(ticket, ticket.Event)
	}

	if order := k.Result.Order; order != nil && len(order.Items) > 0 {
		s.orders = appendRecent(s.orders, *order)
		for _, item := range order.Items {
			for _, ticket := range item.Tickets {
				remember(ticket, item.Event)
			}
		}
	}
}

func appendRecent[T any](list []T, one T) []T {
	return append(list[max(0, len(list)+1-remembered):], one)
}

// favour returns one of the shop's events three times out of four, and otherwise event.
func (s *shop) favour(event dems.EventKey, random *rand.Rand) dems.EventKey {
	if random.IntN(4) > 0 {
		return s.events[random.IntN(len(s.events))]
	}
	return event
}

func (s *shop) hasCategories(event dems.EventKey) bool { return slices.Index(s.events, event)%2 == 0 }

// category returns a category that an event is likely to have, or sometimes one that it lacks.
func (s *shop) category(event dems.EventKey, random *rand.Rand) string {
	switch {
	case random.IntN(16) == 0:
		return []string{"", "box"}[random.IntN(2)]
	case s.hasCategories(event):
		return []string{"stalls", "student"}[random.IntN(2)]
	}
	return ""
}

// furnish adds seatsPerCustomer, paid, categories and possibly a seating plan to the addEvent c. It also makes the
// capacity large enough for parties.
func (s *shop) furnish(c *dems.Command, random *rand.Rand) {
	var details dems.Details
	named := []dems.Parameter{dems.ParamCategories, dems.ParamPaid}
	if c.Patch != nil {
		details, named = c.Patch.Details, slices.AppendSeq(named, c.Patch.Set.All())
	}

	details.SeatsPerCustomer, details.Paid = 2+random.Uint32N(4), random.IntN(6) == 0
	if s.hasCategories(c.Event) != (random.IntN(12) == 0) {
		details.Categories = categoryLists[random.IntN(len(categoryLists))]
	}
	if c.Capacity != 0 {
		c.Capacity = 3 + random.Uint32N(4)
	}

	if s.hasCategories(c.Event) {
		details.Plan, c.Capacity = s.plans[random.IntN(4)/3].ID, 0
		details.Blocked = []dems.PlaceList{"", "", "/stalls/2", "/stalls/4-5"}[random.IntN(4)]
		named = append(named, dems.ParamBlocked)
	}
	c.Patch = dems.NewPatch(details, named...)
}

// vary adds seats and categories to a command, or puts an operation on an order or a ticket in its place. The sender
// often becomes a user with the shop role, who acts for the customer.
func (s *shop) vary(c *dems.Command, customer dems.UserID, random *rand.Rand) {
	s.mu.Lock()
	defer s.mu.Unlock()

	switch choice := random.IntN(20); {
	case c.Op == dems.RemoveEvent: // removals are rare, so they are never replaced
	case choice < 6:
		*c = s.orderCommandLocked(customer, random)
	case choice < 10 && len(s.tickets) > 0:
		*c = s.ticketCommandLocked(random)
	case c.Op == dems.AddEvent:
		s.furnish(c, random)
	case c.Op == dems.SwapEvent:
		c.Category = s.category(c.Event, random)
	case c.Op == dems.BookEvent, c.Op == dems.HoldSeat, c.Op == dems.JoinWaitlist:
		c.Seats, c.Category = random.Uint32N(4), s.category(c.Event, random)
	}

	s.varyInHallLocked(c, customer, random)
	s.reseatLocked(c, random)

	switch choice := random.IntN(32); {
	case choice == 0: // the door role, which is not permitted to do most operations
		c.By = anyDoor(customer.City, random)
	case choice < 12 && (c.By.IsCustomer() || c.Op == dems.GetEvent):
		c.By = dems.UserID{City: customer.City, Role: dems.Shop, Name: "drill"}
	case choice < 16 && c.By.IsCustomer():
		c.By = anyManager(customer.City, random)
	}
}

func anyDoor(city dems.City, random *rand.Rand) dems.UserID {
	return dems.UserID{City: city, Role: dems.Door, Name: fmt.Sprint("drill-", random.IntN(2))}
}

// orderCommandLocked returns an operation on an order of a customer, or on a recent one. An update of a recent order
// keeps most of its items.
func (s *shop) orderCommandLocked(customer dems.UserID, random *rand.Rand) dems.Command {
	order := dems.Order{ID: fmt.Sprint(s.name, ":", random.IntN(2)), Customer: customer}
	if len(s.orders) > 0 && random.IntN(2) == 0 {
		order = s.orders[random.IntN(len(s.orders))]
	}

	c := dems.Command{Op: dems.PutOrder, By: order.Customer, Customer: order.Customer}
	c.OrderID = order.ID
	switch random.IntN(8) {
	case 0:
		c.Op = dems.GetOrder
	case 1, 2:
		c.Op, c.OnlyHeld = dems.CancelOrder, random.IntN(4) == 0
	default:
		c.Items = new(s.anyItems(order.Items, random))
		if random.IntN(5) < 2 {
			c.Seconds = holdSeconds[random.IntN(len(holdSeconds))]
		}
	}
	return c
}

// anyItems returns random items for an order: most of former, a few with a different number of seats, and perhaps new
// ones.
func (s *shop) anyItems(former []dems.OrderItem, random *rand.Rand) (items []dems.Item) {
	for _, item := range former {
		if random.IntN(3) == 0 {
			item.Seats = random.Uint32N(4)
		}
		if item.Seats > 0 {
			items = append(items, item.Item)
		}
	}

	for len(items) == 0 || random.IntN(3) == 0 {
		item := dems.Item{Event: s.events[random.IntN(len(s.events))], Seats: 1 + random.Uint32N(2)}
		item.Category = s.category(item.Event, random)

		isSame := func(other dems.Item) bool { return other.Event == item.Event && other.Category == item.Category }
		if !slices.ContainsFunc(items, isSame) {
			items = append(items, item)
		}
	}
	return items
}

// ticketCommandLocked returns an operation on a recent ticket. Some scans are forged, or at another event.
func (s *shop) ticketCommandLocked(random *rand.Rand) dems.Command {
	ticket := s.tickets[random.IntN(len(s.tickets))]
	c := dems.Command{Op: dems.CheckIn, Event: ticket.Event, Code: ticket.Code}
	c.Ticket = ticket.Number

	switch choice := random.IntN(16); {
	case choice < 3:
		return dems.Command{Op: dems.CancelTicket, By: ticket.Customer, Party: c.Party}
	case choice < 6:
		c.Op, c.Code = dems.UndoCheckIn, dems.TicketCode{}
	case choice < 7:
		c.Code[random.IntN(len(c.Code))] ^= 1 << random.IntN(8)
		c.Ticket = 0
	case choice < 8:
		c.Event = s.events[random.IntN(len(s.events))]
	}

	c.By = anyDoor(c.Event.ID.City, random)
	if random.IntN(8) == 0 {
		c.By = anyManager(c.Event.ID.City, random)
	}
	return c
}
