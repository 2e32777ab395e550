package linearizability

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/drill/history"
)

// shopSeeds is how many histories with orders are played.
const shopSeeds = 20

// shop is an office whose events have categories, and whose customers have orders and tickets.
type shop struct {
	*office
	tickets []dems.Ticket // that answers have shown, with event, customer and code; the last is the newest
	orders  []dems.Order  // the same
}

// newShop returns a shop whose cluster has sold some seats at level 2.
func newShop(t *testing.T, seed uint64) *shop {
	s := &shop{office: newOffice(t, seed)}
	s.events = s.events[:5]
	for i := range s.events {
		s.events[i].Type, s.events[i].ID.City = dems.Seminar, cities[0]
		s.events[i].ID.Date.Day = uint8(1 + i)
	}
	for range 60 {
		s.do(s.office.command())
	}

	s.raise(cluster.Level3)
	s.setLimit(new(2))
	return s
}

func (s *shop) raise(level cluster.Level) {
	raise := cluster.Change{Kind: cluster.Raise, Level: level, Cluster: cluster.ID{1}, Secret: [16]byte{1}}
	s.server.apply(&cluster.Entry{Kind: cluster.ChangeEntry, Change: raise})
}

// restore makes the server a new cluster, as from a backup of its present state.
func (s *shop) restore() {
	s.server.now = time.Time{}
	s.server.apply(&cluster.Entry{Kind: cluster.RestoreEntry, Backup: s.server.machine.BackupID()})
	s.server.register()
	s.server.raise(s.server.machine.Level())
}

// ask does a command, and records it as the traffic does: without codes.
func (s *shop) ask(c dems.Command) {
	c.Time = began.Add(s.now)
	number := c.Ticket
	if c.Code != (dems.TicketCode{}) {
		c.Ticket = 0
	}

	o := s.do(c)
	if o.Result.Outcome == dems.Replaced {
		o.Result.Tickets = o.Result.Tickets[:1] // clients do not get the former one
	}
	o.Command.Time, o.Command.Code, o.Command.Ticket = time.Time{}, dems.TicketCode{}, number
	learn := func(tickets []dems.Ticket, event dems.EventKey) {
		for i, t := range tickets {
			if t.Code != (dems.TicketCode{}) {
				t.Customer, tickets[i].Code = cmp.Or(t.Customer, c.Customer), dems.TicketCode{}
				if t.Event == (dems.EventKey{}) {
					t.Event = event
				}
				s.tickets = append(s.tickets, t)
			}
		}
	}

	learn(o.Result.Tickets, dems.EventKey{})
	if order := o.Result.Order; order != nil && len(order.Items) > 0 {
		s.orders = append(s.orders, *order)
		for _, item := range order.Items {
			learn(item.Tickets, item.Event)
		}
	}
}

// recent returns one of the last elements of a list, or the zero value.
func recent[T any](s *shop, list []T) (one T) {
	if len(list) == 0 {
		return one
	}
	return pick(s.random, list[max(0, len(list)-5):])
}

// category returns a category that an event has had, as far as its day says, or sometimes any.
func (s *shop) category(event dems.EventKey) string {
	switch {
	case s.random.IntN(12) == 0:
		return pick(s.random, []string{"", "stalls", "box"})
	case event.ID.Date.Day <= 3:
		return pick(s.random, []string{"stalls", "student"})
	}
	return ""
}

func (s *shop) put(event dems.EventKey) dems.Command {
	details := dems.Details{
		SeatsPerCustomer: pick(s.random, []uint32{2, 4, 4, 6}), OfferSeconds: s.random.Uint32N(3),
		Paid: s.random.IntN(6) == 0,
	}
	if s.category(event) != "" {
		details.Categories = pick(s.random, []dems.Categories{"stalls=5,student=2", "stalls=4,student=3", "stalls=6"})
	}
	if s.random.IntN(15) == 0 {
		details.Closes = began.AddDate(-1, 0, 0)
	}

	cleared := []dems.Parameter{
		dems.ParamCategories, dems.ParamPaid, dems.ParamOfferSeconds, dems.ParamOpens, dems.ParamCloses,
	}
	return dems.Command{
		Op: dems.AddEvent, By: dems.UserID{City: cities[0], Role: dems.Manager}, Event: event,
		Capacity: 3 + s.random.Uint32N(5), Patch: dems.NewPatch(details, cleared...),
	}
}

// orderCommand returns an operation on a new order or on a recent one.
func (s *shop) orderCommand() dems.Command {
	c, items := dems.Command{Op: dems.PutOrder, Customer: pick(s.random, s.customers)}, []dems.Item{}
	c.OrderID = pick(s.random, []string{"a", "b"})
	if known := recent(s, s.orders); known.ID != "" && s.random.IntN(2) == 0 {
		c.Customer, c.OrderID = known.Customer, known.ID
		for _, item := range known.Items[s.random.IntN(4)/3:] {
			item.Seats = pick(s.random, []uint32{item.Seats, item.Seats, 1, item.Seats + 1})
			items = append(items, item.Item)
		}
	}

	switch s.random.IntN(8) {
	case 0:
		c.Op = dems.GetOrder
		return c
	case 1, 2:
		c.Op, c.OnlyHeld = dems.CancelOrder, s.random.IntN(4) == 0
		return c
	}

	for len(items) == 0 || s.random.IntN(3) == 0 {
		item := dems.Item{Event: pick(s.random, s.events), Seats: 1 + s.random.Uint32N(2)}
		item.Category = s.category(item.Event)
		if !slices.ContainsFunc(items, func(i dems.Item) bool { return i.Event == item.Event && i.Category == item.Category }) {
			items = append(items, item)
		}
	}
	c.Items, c.Seconds = &items, pick(s.random, []uint32{0, 0, 0, 1, 2, 3600})
	return c
}

// ticketCommand returns an operation on a recent ticket.
func (s *shop) ticketCommand() dems.Command {
	t := recent(s, s.tickets)
	c := dems.Command{Op: dems.CheckIn, Event: t.Event, Code: t.Code, Party: dems.Party{Ticket: t.Number}}
	c.By = dems.UserID{City: cities[s.random.IntN(12)/11], Role: dems.Door, Name: fmt.Sprint("gate-", s.random.IntN(2))}

	switch choice := s.random.IntN(12); {
	case t.Number == 0 || choice == 0:
		c.Event, c.Code, c.Ticket = pick(s.random, s.events), dems.ScannedCode("forged"), 0
	case choice == 1:
		c.Event = pick(s.random, s.events)
	case choice < 4:
		c.Op, c.Code = dems.UndoCheckIn, dems.TicketCode{}
	case choice < 7:
		return dems.Command{Op: dems.CancelTicket, By: s.agent(t.Customer), Party: c.Party}
	}
	return c
}

// agent returns somebody who acts for a customer, or tries to.
func (s *shop) agent(customer dems.UserID) dems.UserID {
	webshop := dems.UserID{City: cities[1], Role: dems.Shop, Name: "web"}
	if s.random.IntN(20) == 0 {
		return pick(s.random, []dems.UserID{s.customers[0], {City: cities[0], Role: dems.Door, Name: "gate"}})
	}
	return pick(s.random, []dems.UserID{customer, customer, webshop, webshop, {City: cities[2], Role: dems.Manager}})
}

func (s *shop) command() dems.Command {
	c := s.office.command()
	switch choice := s.random.IntN(10); {
	case choice < 3:
		c = s.orderCommand()
	case choice < 5:
		return s.ticketCommand()
	}

	switch c.Op {
	case dems.AddEvent:
		return s.put(c.Event)
	case dems.RemoveEvent:
		if s.random.IntN(2) == 0 {
			return s.put(c.Event)
		}
	case dems.BookEvent, dems.HoldSeat, dems.JoinWaitlist:
		c.Seats, c.Category = s.random.Uint32N(4), s.category(c.Event)
	case dems.SwapEvent:
		c.Category = s.category(c.Event)
	}
	if c.Op.ForCustomer() {
		c.By = s.agent(c.Customer)
	}
	return c
}

// playShop returns a history of the real state machine with orders and tickets, across a raise and a restore.
func playShop(t *testing.T, seed uint64) []history.Operation {
	s := newShop(t, seed)
	for i := range 1500 {
		s.pass(time.Duration(s.random.IntN(40))*time.Millisecond, s.random.IntN(10) == 0)
		s.ask(s.command())
		if i == 1000 {
			s.restore()
		}
	}
	return s.operations
}

// TestOrdersAgainstStateMachine shows that the model explains the real state machine with orders and tickets.
func TestOrdersAgainstStateMachine(t *testing.T) {
	happened := map[string]int{}
	for seed := range uint64(max(2, shopSeeds/shortening)) {
		operations := playShop(t, seed)
		if got := Check(t.Context(), operations, Options{}); got.Violations != nil || got.Undecided != nil {
			t.Fatalf("seed %d: %v %v", seed, got.Violations, got.Undecided)
		}

		for _, o := range operations {
			happened[fmt.Sprint(o.Command.Op, " ", o.Result.Code)]++
			happened[fmt.Sprint(o.Command.Op, " ", o.Result.Outcome)]++
			for _, affected := range o.Result.Affected {
				happened[fmt.Sprintf("%s, order %t", affected.Outcome, affected.OrderID != "")]++
			}
		}
	}

	for _, what := range []string{
		"putOrder held", "putOrder booked", "putOrder event_not_found", "putOrder forbidden_role",
		"putOrder unknown_category", "putOrder already_booked", "putOrder sales_closed", "putOrder too_many_seats",
		"putOrder event_full", "putOrder monthly_limit", "putOrder already_checked_in", "cancelOrder released",
		"cancelOrder cancelled", "cancelOrder already_booked", "cancelOrder already_checked_in",
		"cancelTicket cancelled", "cancelTicket unknown_ticket", "cancelTicket forbidden_role", "checkIn checkedIn",
		"checkIn already_checked_in", "checkIn wrong_event", "checkIn forbidden_city", "undoCheckIn undone",
		"swapEvent in_order", "swapEvent swapped", "joinWaitlist waiting", "rebooked, order true",
		"cancelled, order true",
	} {
		if happened[what] == 0 && shortening == 1 {
			t.Errorf("%q never happened, but %v", what, happened)
		}
	}
}

// TestUnknownOutcomesOfOrders takes the answers of some operations away. The others still have to be explained.
func TestUnknownOutcomesOfOrders(t *testing.T) {
	for seed := range uint64(3) {
		operations, lost := playShop(t, seed)[:400], 0
		for i := range operations {
			o := &operations[i]
			showsTickets := o.Result.Order != nil && o.Result.Order.State == dems.Booked // later commands name them
			if o.Command.Op >= dems.PutOrder && o.Result.Outcome != dems.NoOutcome && !showsTickets && i%8 == 0 {
				o.Outcome, o.Result = history.Unknown, dems.Result{}
				lost++
			}
		}

		if got := Check(t.Context(), operations, Options{}); lost == 0 || got.Violations != nil || got.Undecided != nil {
			t.Errorf("seed %d, %d unknown: %v %v", seed, lost, got.Violations, got.Undecided)
		}
	}
}

// TestWrongAnswersAboutOrders changes one part of one answer.
func TestWrongAnswersAboutOrders(t *testing.T) {
	isRead := func(o *history.Operation) bool {
		return o.Command.Op == dems.GetOrder && o.Result.Order != nil && o.Result.Order.State == dems.Booked
	}
	isSecondScan := func(o *history.Operation) bool {
		return o.Command.Op == dems.CheckIn && o.Result.Code == dems.AlreadyCheckedIn
	}

	for name, test := range map[string]struct {
		which func(*history.Operation) bool
		spoil func(*dems.Result)
	}{
		"a missing item":  {isRead, func(r *dems.Result) { r.Order.Items = r.Order.Items[1:] }},
		"another ticket":  {isRead, func(r *dems.Result) { r.Order.Items[0].Tickets[0].Number += 1000 }},
		"another door":    {isSecondScan, func(r *dems.Result) { r.Tickets[0].By.Name = "other" }},
		"another instant": {isSecondScan, func(r *dems.Result) { r.Tickets[0].CheckedIn = began.AddDate(0, 0, 1) }},
		"another item": {
			func(o *history.Operation) bool { return o.Result.Item != nil }, func(r *dems.Result) { *r.Item++ },
		},
		"another category": {
			func(o *history.Operation) bool { return o.Result.Event.ByCategory != nil },
			func(r *dems.Result) { (*r.Event.ByCategory)[0].Available++ },
		},
		"no tickets": {
			func(o *history.Operation) bool { return len(o.Result.Bookings) > 0 && len(o.Result.Tickets) > 0 },
			func(r *dems.Result) { r.Tickets = nil },
		},
	} {
		operations := playShop(t, 0)
		at := slices.IndexFunc(operations, func(o history.Operation) bool { return test.which(&o) })
		test.spoil(&operations[at].Result)

		if got := Check(t.Context(), operations[:at+1], Options{}); len(got.Violations) != 1 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
