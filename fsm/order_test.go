package fsm

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm/internal/packed"
)

// In the expected texts, "a*2/box@o1#7" means two seats of event a in the category box, in order o1, from ticket 7 on.
// Tickets are numbered from 1, in the order in which they are booked. scenario_test.go describes the shorthand.

func TestOrderIsAllOrNothing(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("a", 4, dems.Details{Categories: "box=2,stalls=3", SeatsPerCustomer: 5}), s.event("b", 1, dems.Details{}),
		s.event("closed", 9, dems.Details{}), s.bookOrder("ann/o", "b*1"))
	s.closeSales("closed")

	// Each rule is checked for all items before the next rule. So if both items are wrong, the earlier rule decides.
	for _, c := range []struct {
		items string
		code  dems.Code
		at    int // index of the item that the error refers to
	}{
		{items: "a*1/pit none*1", code: dems.EventNotFound, at: 1},
		{items: "b*2 a*1", code: dems.UnknownCategory, at: 1},
		{items: "a*1/box b*1/box", code: dems.UnknownCategory, at: 1},
		{items: "b*2 closed*1", code: dems.SalesClosed, at: 1},
		{items: "a*3/box a*3/stalls", code: dems.TooManySeats, at: 1},
		{items: "a*2/box a*3/stalls", code: dems.EventFull, at: 1},
		{items: "a*1/stalls a*3/box", code: dems.EventFull, at: 1},
		{items: "b*2 a*3/box", code: dems.EventFull, at: 0},
	} {
		s.wantRejectedItem(c.code, c.at, s.bookOrder("ann/o", c.items))
	}

	s.wantCode(dems.EventFull, s.holdOrder("bob/o", time.Minute, "a*1/box b*1"))
	if s.machine.customer(s.user("bob")) != nil {
		t.Error("a refusal has left a customer")
	}

	unknown := s.bookOrder("ann/o", "b*1")
	(*unknown.Items)[0].Event = key("play", "TOR:b")
	s.wantCode(dems.InvalidEventType, unknown)
}

func TestSeatsThatAnOrderHasCannotBeRefused(t *testing.T) {
	s := level3Scenario(t)
	const order = "MTLC:ann/o"
	s.ok(s.event("a", 3, dems.Details{}), s.event("MTL:b", 9, dems.Details{}), s.holdOrder(order, time.Minute, "a*3"))
	// Now four rules forbid new seats at a: seats per customer, the categories, closed sales and the monthly limit.
	s.ok(s.event("a", omitCapacity, dems.Details{SeatsPerCustomer: 1, Categories: "box=0"}))
	s.closeSales("a")
	s.change(monthlyLimitChange(new(0)))

	s.ok(s.holdOrder(order, 10*time.Minute, "a*3"), s.bookOrder(order, "a*3 MTL:b*1"))
	s.wantOrder(s.ok(s.bookOrder(order, "a*2")), "o booked a*2#1#2")
	s.wantRejectedItem(dems.UnknownCategory, itemIndex(0), s.bookOrder(order, "a*3"))
}

func TestCancelOrder(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("a", 3, dems.Details{}), s.holdOrder("ann/o1", time.Minute, "a*1"), s.bookOrder("ann/o2", "a*2"),
		s.seats(dems.JoinWaitlist, "bob", "a*3"))
	onlyHeld := func(order string) dems.Command {
		command := s.orderCommand(dems.CancelOrder, order)
		command.OnlyHeld = true
		return command
	}

	s.wantCode(dems.AlreadyBooked, onlyHeld("ann/o2"))
	released := s.ok(onlyHeld("ann/o1"))
	s.wantText(fmt.Sprint(released.Outcome, " ", s.orderText(released.Order)), "released o1 released")
	s.wantCode(dems.OrderNotFound, onlyHeld("ann/o1"))

	s.wantText(s.ok(s.orderCommand(dems.CancelOrder, "ann/o2")).Outcome, "cancelled")
	s.wantFact("o2 cancelled, dropped a*2, bob booked a*3#3 waitlist")
	if s.machine.customer(s.user("ann")) != nil || s.machine.orders.Len() != 0 {
		t.Error("the customer or its orders are kept without a seat")
	}
}

func TestHeldOrderExpiresAsAWhole(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("a", 2, dems.Details{}), s.event("b", 1, dems.Details{}), s.holdOrder("ann/o", 30*time.Second, "a*2 b*1"),
		s.holdOrder("ann/o", time.Minute, "b*1 a*2"), s.seats(dems.JoinWaitlist, "bob", "a*2"))
	s.machine.limits.timedWork = 1 // less than the order's two items

	s.tick(time.Minute - time.Millisecond)
	s.wantFact("")
	s.tick(time.Millisecond)
	s.wantFact("o released, dropped b*1, dropped a*2, ann released b*1@o expired, ann released a*2@o expired, " +
		"bob booked a*2#1 waitlist")
	if facts := factsOf(t, s.last.Facts); len(facts) != 1 || facts[0].Command.Event != s.item("b").Event {
		t.Errorf("the facts are %+v", facts)
	}

	s.query(dems.OrderNotFound, s.orderCommand(dems.GetOrder, "ann/o"))
	s.wantRejectedItem(dems.EventFull, itemIndex(1), s.bookOrder("ann/o", "b*1 a*2"))
	s.wantText(s.ok(s.bookOrder("ann/o", "b*1")).New, "true")
}

// A held order keeps the time of an offer only while it keeps all its events. Otherwise the offer would buy a long hold
// of other seats.
func TestOfferCannotBeTradedForALongHold(t *testing.T) {
	for name, test := range map[string]struct {
		order, items string
		want         time.Duration
	}{
		"more events":                 {"bob/cart", "a*1 b*1", time.Hour},
		"another event":               {"bob/cart", "b*1", time.Minute},
		"a takeover":                  {"bob/next", "a*1 b*1", time.Hour},
		"a takeover of another event": {"bob/next", "b*1", time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			s := level7Scenario(t)
			s.do(s.event("a", 1, dems.Details{OfferSeconds: 3600}), s.event("b", 1, dems.Details{}),
				s.seats(dems.BookEvent, "ann", "a"), s.seats(dems.JoinWaitlist, "bob", "a"))
			s.ok(s.seats(dems.CancelEvent, "ann", "a"), s.holdOrder("bob/cart", time.Minute, "a*1"))

			put := s.holdOrder(test.order, time.Minute, test.items)
			if put.OrderID != "cart" {
				put.FromOrder = &dems.OrderKey{Customer: s.user("bob"), ID: "cart"}
			}
			if got := s.ok(put).Order.Expires.Sub(s.now); got != test.want {
				t.Errorf("the order is held for %v, want %v", got, test.want)
			}
		})
	}
}

func TestHeldOrderIsOneOfTenHolds(t *testing.T) {
	s := level3Scenario(t)
	for _, name := range []string{"a", "b", "c", "d"} {
		s.ok(s.event(name, 20, dems.Details{}))
	}
	for i := range dems.MaxHolds - 1 {
		s.ok(s.holdOrder(fmt.Sprint("ann/o", i), time.Minute, "a*1 b*1"))
	}
	s.ok(s.seats(dems.HoldSeat, "ann", "c"))

	s.wantCode(dems.TooManyHolds, s.seats(dems.HoldSeat, "ann", "d"))
	s.wantRejectedItem(dems.TooManyHolds, noItem, s.holdOrder("ann/new", time.Minute, "d*1"))
	// None of these adds a hold: the first changes one, the second books, and the third takes over the hold at c.
	s.ok(s.holdOrder("ann/o0", time.Minute, "a*1 d*1"), s.bookOrder("ann/booked", "d*1"), s.holdOrder("ann/new", time.Minute, "d*1 c*1"))
}

func TestRemovalMovesACustomersSeatsTogether(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("a", 20, dems.Details{}), s.seats(dems.BookEvent, "old", "a"),
		s.event("a", omitCapacity, dems.Details{Categories: "box=9,stalls=9"}),
		s.event("b", 20, dems.Details{Categories: "box=9,stalls=9", SeatsPerCustomer: 2}),
		s.event("c", 20, dems.Details{Categories: "stalls=9"}),
		s.event("d", 6, dems.Details{Categories: "aisle=1,box=2,stalls=9"}),
		s.event("e", 1, dems.Details{}), s.event("MTL:x", 9, dems.Details{}))
	// The customer "old" has ticket 1, from before a had categories. These commands issue tickets 2 to 15: ann has 2,
	// 3, 6, 7 and 13, bob has 4 and 5, cat has 8 to 11, and dan has the rest.
	s.ok(s.bookOrder("ann/o1", "a*1/box MTL:x*1"), s.seats(dems.BookEvent, "bob", "a*2/box"),
		s.bookOrder("ann/o2", "a*1/stalls a*1/box"), s.bookOrder("cat/o", "a*3/box MTL:x*1"), s.bookOrder("dan/o", "a*1/box"),
		s.bookOrder("ann/o1", "a*1/box a*1/stalls MTL:x*1"), s.bookOrder("dan/o", "a*2/box a*1/stalls"))
	old := s.ticketCode("ann", 2)
	s.ok(s.scan("a", old))

	preview := s.removal("a", dems.Rebook)
	preview.Op = dems.PreviewRemoval
	previewed, _ := s.query(dems.OK, preview)
	s.wantText(s.partyText(previewed.Affected[1].Event, previewed.Affected[1].Party), "d*1/box@o1")

	s.ok(s.removal("a", dems.Rebook))
	// Each customer moves to the first event that takes all their seats, and gets new tickets. Only e sells seats
	// without a category. Bob's two seats fit b. Ann's four exceed its limit, and c has no box, so she takes both box
	// seats of d. That leaves no event for cat and dan, who have three seats each.
	s.wantFact("old rebooked e*1#16, ann rebooked d*1/box@o1#17, bob rebooked b*2/box#18, ann rebooked d*1/stalls@o2#20, " +
		"ann rebooked d*1/box@o2#21, cat cancelled *3/box@o, dan cancelled *2/box@o, ann rebooked d*1/stalls@o1#22, " +
		"dan cancelled *1/stalls@o")

	for order, want := range map[string]string{"ann/o1": "o1 booked d*1/box#17 d*1/stalls#22 x*1#3", "cat/o": "o booked x*1#11"} {
		read, _ := s.query(dems.OK, s.orderCommand(dems.GetOrder, order))
		s.wantOrder(read, want)
	}
	s.query(dems.OrderNotFound, s.orderCommand(dems.GetOrder, "dan/o"))
	s.wantCode(dems.UnknownTicket, s.scan("d", old))
}

func TestRemovalReleasesHeldOrders(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("a", 4, dems.Details{Categories: "box=9,stalls=9"}), s.event("MTL:x", 2, dems.Details{}))
	s.ok(s.holdOrder("ann/o", time.Minute, "MTL:x*2 a*1/box a*1/stalls"), s.seats(dems.HoldSeat, "bob", "a*2/box"),
		s.seats(dems.JoinWaitlist, "cat", "MTL:x*2"), s.seats(dems.JoinWaitlist, "dan", "a*3/box"))
	s.wantCode(dems.HasBookings, s.removal("a", dems.Refuse))

	// The removal has to list five groups: Ann's three items, Bob's hold, and Dan's waiting-list entry.
	s.machine.limits.removedGroups = 4
	s.want(dems.HasBookings, s.removal("a", dems.CancelBookings))
	s.machine.limits.removedGroups = 5

	s.wantText(len(s.ok(s.removal("a", dems.CancelBookings)).Released), "5")
	s.wantFact("ann released x*2@o event_removed, ann released a*1/box@o event_removed, " +
		"ann released a*1/stalls@o event_removed, bob released a*2/box event_removed, dan left a*3/box event_removed, " +
		"cat booked x*2#1 waitlist")
	s.query(dems.OrderNotFound, s.orderCommand(dems.GetOrder, "ann/o"))
}

func TestLargestOrders(t *testing.T) {
	s := level3Scenario(t)
	items := ""
	for i := range dems.MaxOrderItems {
		s.want(dems.OK, s.event(fmt.Sprint("e", i), 200, dems.Details{SeatsPerCustomer: dems.MaxSeats}))
		items += fmt.Sprintf("e%d*5 ", i) // 20 items of 5 seats are MaxSeats
	}
	s.ok(s.holdOrder("ann/o", time.Minute, items), s.bookOrder("ann/o", items), s.bookOrder("ann/o", "e0*100"), s.bookOrder("ann/o", "e1*100"))

	for i := range dems.MaxSeats {
		s.want(dems.OK, s.bookOrder(fmt.Sprint("ann/o", i), "e2*1"))
	}
	s.wantCode(dems.TooManySeats, s.bookOrder("ann/more", "e2*1"))
	s.ok(s.seats(dems.CancelEvent, "ann", "e2"))
	s.wantText(len(factsOf(t, s.last.Facts)[0].Orders), "100")
}

// orderMachine returns a machine with every kind of record that orders bring, and two keys for ticket codes,
// because a restore adds one.
func orderMachine(t testing.TB) *Machine {
	s := level3Scenario(t)
	s.do(s.event("a", 5, dems.Details{Categories: "box=3,pit=3"}), s.event("b", 3, dems.Details{}),
		s.bookOrder("ann/o", "a*2/box b*1"))
	s.restore()
	s.change(raiseToLevel(cluster.Level3))

	s.do(s.holdOrder("ann/p", time.Minute, "a*1/box a*1/pit"), s.seats(dems.HoldSeat, "bob", "b*2"),
		s.seats(dems.JoinWaitlist, "cat", "a*2/pit"), s.scan("a", s.ticketCode("ann", 2)))
	return s.machine
}

func TestDamagedOrdersAreFound(t *testing.T) {
	ticket := func(e *event, change func(*seat)) {
		booking, _ := e.bookings.Get(1)
		change(&booking)
		e.bookings.Set(1, booking)
	}

	for name, c := range map[string]struct {
		damage func(*Machine, *event, *order)
		foundBy
	}{
		"an order's ID":         {func(_ *Machine, _ *event, o *order) { o.id = "p" }, byBoth},
		"an order's state":      {func(_ *Machine, _ *event, o *order) { o.expires = packed.NewUint48(1) }, byBoth},
		"a lost item":           {func(_ *Machine, _ *event, o *order) { o.items = o.items[1:] }, byBoth},
		"items in other order":  {func(_ *Machine, _ *event, o *order) { o.items = []item{o.items[1], o.items[0]} }, byDigest},
		"a ticket's category":   {func(_ *Machine, e *event, _ *order) { ticket(e, func(s *seat) { s.category++ }) }, byBoth},
		"a ticket's order":      {func(_ *Machine, e *event, _ *order) { ticket(e, func(s *seat) { s.inOrder = false }) }, byDigest},
		"a lost check-in":       {func(_ *Machine, e *event, _ *order) { e.checkIns.Delete(1) }, byDigest},
		"a check-in of nothing": {func(_ *Machine, e *event, _ *order) { e.checkIns.Set(9, checkIn{}) }, byBoth},
		"a category's count":    {func(_ *Machine, e *event, _ *order) { e.quotas[1].booked-- }, byInvariants},
		"a category's seats":    {func(_ *Machine, e *event, _ *order) { e.quotas[1].seats++ }, byInvariants},
		"a lost line":           {func(_ *Machine, e *event, _ *order) { e.queues = nil }, byInvariants},
		"a lost ticket number":  {func(m *Machine, _ *event, _ *order) { m.tickets.remove(1) }, byInvariants},
		"the key of codes":      {func(m *Machine, _ *event, _ *order) { m.codes.keys[0].secret[0]++ }, byDigest},
	} {
		t.Run(name, func(t *testing.T) {
			s := level3Scenario(t)
			s.do(s.event("a", 3, dems.Details{Categories: "box=2,stalls=2"}), s.bookOrder("ann/o", "a*2/box a*1/stalls"),
				s.seats(dems.JoinWaitlist, "bob", "a*2/box"))
			s.want(dems.OK, s.scan("a", s.ticketCode("ann", 1)))

			m := s.machine
			_, e := m.find(s.item("a").Event)
			c.damage(m, e, m.orders.at(0))
			if digest, invalid := m.Recompute() != m.Digest(), m.CheckInvariants() != nil; digest != c.digest || invalid != c.invariants {
				t.Errorf("the digest shows it: %t; the invariants do: %t", digest, invalid)
			}
		})
	}
}

// An order with the most items has room only for a ticket of one of its items, and an order with the most seats has none.
func TestTransferIntoFullOrder(t *testing.T) {
	s := level4Scenario(t)
	var items []string
	for i := range dems.MaxOrderItems + 1 {
		s.want(dems.OK, s.event(fmt.Sprint("e", i), 200, dems.Details{Categories: "box=150,pit=50", SeatsPerCustomer: dems.MaxSeats}))
		items = append(items, fmt.Sprintf("e%d*1/box", i))
	}
	s.want(dems.OK, s.bookOrder("ann/a", "e0*2/box e1*1/pit e2*1/box"))                       // the tickets 1 to 4
	s.want(dems.OK, s.bookOrder("bob/a", strings.Join(items[2:], " ")))                       // one item below the limit
	s.want(dems.OK, s.bookOrder("eve/a", fmt.Sprintf("e3*%d/box e4*1/box", dems.MaxSeats-2))) // one seat below the limit
	transfer := func(ticket uint64, receiver string) dems.Command {
		command := s.orderCommand(dems.ReplaceTicket, receiver)
		command.Ticket = ticket
		return command
	}

	s.ok(transfer(3, "bob/a"))                          // its last item
	s.wantCode(dems.TooManySeats, transfer(1, "bob/a")) // another event
	s.ok(transfer(4, "bob/a"))                          // an item that it has

	other := s.ok(s.bookOrder("cat/a", "e1*1/box")).Order.Items[0].Tickets[0].Number
	s.wantCode(dems.TooManySeats, transfer(other, "bob/a")) // another category of one of its events

	s.ok(transfer(1, "eve/a")) // its last seat
	s.wantCode(dems.TooManySeats, transfer(2, "eve/a"))
}
