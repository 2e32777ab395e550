package fsm

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/fsm/internal/packed"
)

func TestOrderIsAllOrNothing(t *testing.T) {
	s := newTill(t)
	s.ok(s.event("a", 4, dems.Details{Categories: "box=2,stalls=3", SeatsPerCustomer: 5}), s.event("b", 1, dems.Details{}),
		s.event("closed", 9, dems.Details{}), s.order("ann/o", 0, "b*1"))
	s.close("closed")

	for _, c := range []struct {
		items string
		code  dems.Code
		at    int
	}{
		{"a*1/pit none*1", dems.EventNotFound, 1},
		{"b*2 a*1", dems.UnknownCategory, 1},
		{"a*1/box b*1/box", dems.UnknownCategory, 1},
		{"b*2 closed*1", dems.SalesClosed, 1},
		{"a*3/box a*3/stalls", dems.TooManySeats, 1},
		{"a*2/box a*3/stalls", dems.EventFull, 1},
		{"a*1/stalls a*3/box", dems.EventFull, 1},
		{"b*2 a*3/box", dems.EventFull, 0},
	} {
		s.refuseItem(c.code, c.at, s.order("ann/o", 0, c.items))
	}

	s.step(dems.EventFull, s.order("bob/o", 60, "a*1/box b*1"))
	if s.machine.customer(s.user("bob")) != nil {
		t.Error("a refusal has left a customer")
	}

	unknown := s.order("ann/o", 0, "b*1")
	(*unknown.Items)[0].Event = key("play", "TOR:b")
	s.step(dems.InvalidEventType, unknown)
}

func TestSeatsThatAnOrderHasCannotBeRefused(t *testing.T) {
	s := newTill(t)
	const order = "MTLC:ann/o"
	s.ok(s.event("a", 3, dems.Details{}), s.event("MTL:b", 9, dems.Details{}), s.order(order, 60, "a*3"))
	s.ok(s.event("a", 0, dems.Details{SeatsPerCustomer: 1, Categories: "box=0"}))
	s.close("a")
	s.change(limitChange(new(0)))

	s.ok(s.order(order, 600, "a*3"), s.order(order, 0, "a*3 MTL:b*1"))
	s.wantOrder(s.ok(s.order(order, 0, "a*2")), "o booked a*2#1#2")
	s.refuseItem(dems.UnknownCategory, 0, s.order(order, 0, "a*3"))
}

func TestCancelOrder(t *testing.T) {
	s := newTill(t)
	s.ok(s.event("a", 3, dems.Details{}), s.order("ann/o1", 60, "a*1"), s.order("ann/o2", 0, "a*2"),
		s.seats(dems.JoinWaitlist, "bob", "a*3"))
	onlyHeld := func(order string) dems.Command {
		command := s.about(dems.CancelOrder, order)
		command.OnlyHeld = true
		return command
	}

	s.step(dems.AlreadyBooked, onlyHeld("ann/o2"))
	released := s.ok(onlyHeld("ann/o1"))
	s.wantText(fmt.Sprint(released.Outcome, " ", s.orderText(released.Order)), "released o1 released")
	s.step(dems.OrderNotFound, onlyHeld("ann/o1"))

	s.wantText(s.ok(s.about(dems.CancelOrder, "ann/o2")).Outcome, "cancelled")
	s.wantFact("o2 cancelled, dropped a*2, bob booked a*3#3 waitlist")
	if s.machine.customer(s.user("ann")) != nil || s.machine.orders.Len() != 0 {
		t.Error("the customer or its orders are kept without a seat")
	}
}

func TestHeldOrderExpiresAsAWhole(t *testing.T) {
	s := newTill(t)
	s.ok(s.event("a", 2, dems.Details{}), s.event("b", 1, dems.Details{}), s.order("ann/o", 30, "a*2 b*1"),
		s.order("ann/o", 60, "b*1 a*2"), s.seats(dems.JoinWaitlist, "bob", "a*2"))
	s.machine.limits.timedWork = 1

	s.tick(time.Minute - time.Millisecond)
	s.wantFact("")
	s.tick(time.Millisecond)
	s.wantFact("o released, dropped b*1, dropped a*2, ann released b*1@o expired, ann released a*2@o expired, " +
		"bob booked a*2#1 waitlist")
	if facts := factsOf(t, s.last.Facts); len(facts) != 1 || facts[0].Command.Event != s.item("b").Event {
		t.Errorf("the facts are %+v", facts)
	}

	s.query(dems.OrderNotFound, s.about(dems.GetOrder, "ann/o"))
	s.refuseItem(dems.EventFull, 1, s.order("ann/o", 0, "b*1 a*2"))
	s.wantText(s.ok(s.order("ann/o", 0, "b*1")).New, "true")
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
			s := seasonTill(t)
			s.do(s.event("a", 1, dems.Details{OfferSeconds: 3600}), s.event("b", 1, dems.Details{}),
				s.seats(dems.BookEvent, "ann", "a"), s.seats(dems.JoinWaitlist, "bob", "a"))
			s.ok(s.seats(dems.CancelEvent, "ann", "a"), s.order("bob/cart", 60, "a*1"))

			put := s.order(test.order, 60, test.items)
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
	s := newTill(t)
	for _, name := range []string{"a", "b", "c", "d"} {
		s.ok(s.event(name, 20, dems.Details{}))
	}
	for i := range dems.MaxHolds - 1 {
		s.ok(s.order(fmt.Sprint("ann/o", i), 60, "a*1 b*1"))
	}
	s.ok(s.seats(dems.HoldSeat, "ann", "c"))

	s.step(dems.TooManyHolds, s.seats(dems.HoldSeat, "ann", "d"))
	s.refuseItem(dems.TooManyHolds, noItem, s.order("ann/new", 60, "d*1"))
	s.ok(s.order("ann/o0", 60, "a*1 d*1"), s.order("ann/booked", 0, "d*1"), s.order("ann/new", 60, "d*1 c*1"))
}

func TestRemovalMovesACustomersSeatsTogether(t *testing.T) {
	s := newTill(t)
	s.ok(s.event("a", 20, dems.Details{}), s.seats(dems.BookEvent, "old", "a"),
		s.event("a", 0, dems.Details{Categories: "box=9,stalls=9"}),
		s.event("b", 20, dems.Details{Categories: "box=9,stalls=9", SeatsPerCustomer: 2}),
		s.event("c", 20, dems.Details{Categories: "stalls=9"}),
		s.event("d", 6, dems.Details{Categories: "aisle=1,box=2,stalls=9"}),
		s.event("e", 1, dems.Details{}), s.event("MTL:x", 9, dems.Details{}))
	s.ok(s.order("ann/o1", 0, "a*1/box MTL:x*1"), s.seats(dems.BookEvent, "bob", "a*2/box"),
		s.order("ann/o2", 0, "a*1/stalls a*1/box"), s.order("cat/o", 0, "a*3/box MTL:x*1"), s.order("dan/o", 0, "a*1/box"),
		s.order("ann/o1", 0, "a*1/box a*1/stalls MTL:x*1"), s.order("dan/o", 0, "a*2/box a*1/stalls"))
	old := s.code("ann", 2)
	s.ok(s.scan("a", old))

	preview := s.removal("a", dems.Rebook)
	preview.Op = dems.PreviewRemoval
	previewed, _ := s.query(dems.OK, preview)
	s.wantText(s.partyText(previewed.Affected[1].Event, previewed.Affected[1].Party), "d*1/box@o1")

	s.ok(s.removal("a", dems.Rebook))
	s.wantFact("old rebooked e*1#16, ann rebooked d*1/box@o1#17, bob rebooked b*2/box#18, ann rebooked d*1/stalls@o2#20, " +
		"ann rebooked d*1/box@o2#21, cat cancelled *3/box@o, dan cancelled *2/box@o, ann rebooked d*1/stalls@o1#22, " +
		"dan cancelled *1/stalls@o")

	for order, want := range map[string]string{"ann/o1": "o1 booked d*1/box#17 d*1/stalls#22 x*1#3", "cat/o": "o booked x*1#11"} {
		read, _ := s.query(dems.OK, s.about(dems.GetOrder, order))
		s.wantOrder(read, want)
	}
	s.query(dems.OrderNotFound, s.about(dems.GetOrder, "dan/o"))
	s.step(dems.UnknownTicket, s.scan("d", old))
}

func TestRemovalReleasesHeldOrders(t *testing.T) {
	s := newTill(t)
	s.ok(s.event("a", 4, dems.Details{Categories: "box=9,stalls=9"}), s.event("MTL:x", 2, dems.Details{}))
	s.ok(s.order("ann/o", 60, "MTL:x*2 a*1/box a*1/stalls"), s.seats(dems.HoldSeat, "bob", "a*2/box"),
		s.seats(dems.JoinWaitlist, "cat", "MTL:x*2"), s.seats(dems.JoinWaitlist, "dan", "a*3/box"))
	s.step(dems.HasBookings, s.removal("a", dems.Refuse))

	s.machine.limits.removedGroups = 4
	s.want(dems.HasBookings, s.removal("a", dems.CancelBookings))
	s.machine.limits.removedGroups = 5

	s.wantText(len(s.ok(s.removal("a", dems.CancelBookings)).Released), "5")
	s.wantFact("ann released x*2@o event_removed, ann released a*1/box@o event_removed, " +
		"ann released a*1/stalls@o event_removed, bob released a*2/box event_removed, dan left a*3/box event_removed, " +
		"cat booked x*2#1 waitlist")
	s.query(dems.OrderNotFound, s.about(dems.GetOrder, "ann/o"))
}

func TestLargestOrders(t *testing.T) {
	s := newTill(t)
	items := ""
	for i := range dems.MaxOrderItems {
		s.want(dems.OK, s.event(fmt.Sprint("e", i), 200, dems.Details{SeatsPerCustomer: dems.MaxSeats}))
		items += fmt.Sprintf("e%d*5 ", i)
	}
	s.ok(s.order("ann/o", 60, items), s.order("ann/o", 0, items), s.order("ann/o", 0, "e0*100"), s.order("ann/o", 0, "e1*100"))

	for i := range dems.MaxSeats {
		s.want(dems.OK, s.order(fmt.Sprint("ann/o", i), 0, "e2*1"))
	}
	s.step(dems.TooManySeats, s.order("ann/more", 0, "e2*1"))
	s.ok(s.seats(dems.CancelEvent, "ann", "e2"))
	s.wantText(len(factsOf(t, s.last.Facts)[0].Orders), "100")
}

// orderMachine returns a machine with every kind of record that orders bring, and two keys of codes.
func orderMachine(t testing.TB) *Machine {
	s := newTill(t)
	s.do(s.event("a", 5, dems.Details{Categories: "box=3,pit=3"}), s.event("b", 3, dems.Details{}),
		s.order("ann/o", 0, "a*2/box b*1"))
	s.restore()
	s.change(raiseToCatalogue())

	s.do(s.order("ann/p", 60, "a*1/box a*1/pit"), s.seats(dems.HoldSeat, "bob", "b*2"),
		s.seats(dems.JoinWaitlist, "cat", "a*2/pit"), s.scan("a", s.code("ann", 2)))
	return s.machine
}

func TestDamagedOrdersAreFound(t *testing.T) {
	ticket := func(e *event, change func(*seat)) {
		booking, _ := e.bookings.Get(1)
		change(&booking)
		e.bookings.Set(1, booking)
	}

	for name, c := range map[string]struct {
		damage          func(*Machine, *event, *order)
		digest, invalid bool
	}{
		"an order's ID":         {func(_ *Machine, _ *event, o *order) { o.id = "p" }, true, true},
		"an order's state":      {func(_ *Machine, _ *event, o *order) { o.expires = packed.NewUint48(1) }, true, true},
		"a lost item":           {func(_ *Machine, _ *event, o *order) { o.items = o.items[1:] }, true, true},
		"items in other order":  {func(_ *Machine, _ *event, o *order) { o.items = []item{o.items[1], o.items[0]} }, true, false},
		"a ticket's category":   {func(_ *Machine, e *event, _ *order) { ticket(e, func(s *seat) { s.category++ }) }, true, true},
		"a ticket's order":      {func(_ *Machine, e *event, _ *order) { ticket(e, func(s *seat) { s.inOrder = false }) }, true, false},
		"a lost check-in":       {func(_ *Machine, e *event, _ *order) { e.checkIns.Delete(1) }, true, false},
		"a check-in of nothing": {func(_ *Machine, e *event, _ *order) { e.checkIns.Set(9, checkIn{}) }, true, true},
		"a category's count":    {func(_ *Machine, e *event, _ *order) { e.quotas[1].booked-- }, false, true},
		"a category's seats":    {func(_ *Machine, e *event, _ *order) { e.quotas[1].seats++ }, false, true},
		"a lost line":           {func(_ *Machine, e *event, _ *order) { e.queues = nil }, false, true},
		"a lost ticket number":  {func(m *Machine, _ *event, _ *order) { m.tickets.remove(1) }, false, true},
		"the key of codes":      {func(m *Machine, _ *event, _ *order) { m.codes.keys[0].secret[0]++ }, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTill(t)
			s.do(s.event("a", 3, dems.Details{Categories: "box=2,stalls=2"}), s.order("ann/o", 0, "a*2/box a*1/stalls"),
				s.seats(dems.JoinWaitlist, "bob", "a*2/box"))
			s.want(dems.OK, s.scan("a", s.code("ann", 1)))

			m := s.machine
			_, e := m.find(s.item("a").Event)
			c.damage(m, e, m.orders.at(0))
			if digest, invalid := m.Recompute() != m.Digest(), m.CheckInvariants() != nil; digest != c.digest || invalid != c.invalid {
				t.Errorf("the digest shows it: %t; the invariants do: %t", digest, invalid)
			}
		})
	}
}

// An order with the most items has room only for a ticket of one of its items, and an order with the most seats has none.
func TestTransferIntoFullOrder(t *testing.T) {
	s := newHallTill(t)
	var items []string
	for i := range dems.MaxOrderItems + 1 {
		s.want(dems.OK, s.event(fmt.Sprint("e", i), 200, dems.Details{Categories: "box=150,pit=50", SeatsPerCustomer: dems.MaxSeats}))
		items = append(items, fmt.Sprintf("e%d*1/box", i))
	}
	s.want(dems.OK, s.order("ann/a", 0, "e0*2/box e1*1/pit e2*1/box")) // the tickets 1 to 4
	s.want(dems.OK, s.order("bob/a", 0, strings.Join(items[2:], " ")))
	s.want(dems.OK, s.order("eve/a", 0, fmt.Sprintf("e3*%d/box e4*1/box", dems.MaxSeats-2)))
	transfer := func(ticket uint64, receiver string) dems.Command {
		command := s.about(dems.ReplaceTicket, receiver)
		command.Ticket = ticket
		return command
	}

	s.ok(transfer(3, "bob/a"))                      // its last item
	s.step(dems.TooManySeats, transfer(1, "bob/a")) // another event
	s.ok(transfer(4, "bob/a"))                      // an item that it has

	other := s.ok(s.order("cat/a", 0, "e1*1/box")).Order.Items[0].Tickets[0].Number
	s.step(dems.TooManySeats, transfer(other, "bob/a")) // another category of one of its events

	s.ok(transfer(1, "eve/a")) // its last seat
	s.step(dems.TooManySeats, transfer(2, "eve/a"))
}
