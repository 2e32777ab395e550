package main

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/cmd/demsmirror/internal/database"
	"dems/test/testscale"
)

// TestCopyAgainstModel makes random changes of every kind, and updates a copy at random moments. Each time, the copy must equal the
// export, and its history must equal that of a model which never sees the change feed.
func TestCopyAgainstModel(t *testing.T) {
	seen := map[string]bool{}

	for seed := range uint64(testscale.Of(4, 200)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			// One history in four begins at level 3, where rebooking issues new tickets. The mirror has to wait for the raise.
			level, raiseAt := cluster.MaxLevel, -1
			if seed%4 == 3 {
				level, raiseAt = cluster.Level3, 700
			}
			s, target := newSiteAt(t, level), newDatabase(t)
			s.setZone(montreal, "Asia/Kolkata")
			s.change(cluster.Change{Kind: cluster.PutCity, City: dems.NamedCity{City: dems.City{'V', 'A', 'N'}, Name: "No time zone"}})
			random := &randomCommands{Rand: rand.New(rand.NewPCG(seed, 1)), site: s}
			books := newBooks()

			for step := range 1200 {
				if step == raiseAt {
					s.raise(cluster.MaxLevel)
				}
				if step == max(raiseAt, 0) {
					s.failMailTo(randomCustomers[:4]...) // the offers of the others expire on time
				}
				random.atLevel3 = step < raiseAt
				s.wait(random.pause())
				books.update(s, dems.Command{}, dems.Result{})

				command := random.next(books.export)
				if result := s.try(command); result.Code == dems.OK {
					books.update(s, command, result)
				}
				if step > raiseAt && random.oneIn(40) {
					s.sync(target)
					books.expectIn(t, target)
				}
			}

			s.sync("--verify", target)
			books.expectIn(t, target)

			// How the changes are divided into pages makes no difference.
			atOnce := newDatabase(t)
			s.sync(atOnce)
			expectDump(t, atOnce, dump(t, target))
			noteSituations(t, s, target, seen)
		})
	}

	wanted := strings.Fields(`expireHold extendOffer openSales closeSales exchanged fromOrder overLimit formerPlaces waitlist-booked
		held booked expired released taken_over cancelled transferred archived
		ticket-cancelled ticket-event_removed ticket-replaced ticket-transferred ticket-swapped ticket-rebooked ticket-archived`)
	for _, op := range dems.Ops() {
		if op.Mutates() {
			wanted = append(wanted, op.String())
		}
	}
	if missing := slices.DeleteFunc(wanted, func(situation string) bool { return seen[situation] }); len(missing) > 0 {
		t.Errorf("no seed has led to %v", missing)
	}
}

// noteSituations adds what has happened in a history to seen.
func noteSituations(t *testing.T, s *site, target string, seen map[string]bool) {
	for _, found := range rows(t, target, "select state from orders union select 'ticket-' || end_reason from tickets") {
		seen[found] = true
	}
	for _, c := range s.changes() {
		seen[c.Name()] = true
		seen["exchanged"] = seen["exchanged"] || c.Exchanged != nil
		seen["overLimit"] = seen["overLimit"] || c.OverLimit
		seen["fromOrder"] = seen["fromOrder"] || c.FromOrder != nil
		seen["formerPlaces"] = seen["formerPlaces"] || slices.ContainsFunc(c.Affected, func(a dems.Affected) bool { return a.FormerPlaces != "" })
		seen["waitlist-booked"] = seen["waitlist-booked"] ||
			slices.ContainsFunc(c.Effects, func(e dems.SeatEffect) bool { return e.Outcome == dems.Booked })
	}
}

// books is the model. It works out what has happened by comparing the exports before and after each command.
type books struct {
	export []dems.ExportLine

	events      map[dems.EventKey]int // the current events, each with a number that is never used again
	eventCount  int
	seats       map[uint64]*seat // by the number of the valid ticket
	sales       []*seat
	orders      map[dems.OrderKey]dems.ExportKind
	endedOrders []string
	endedSeats  []string
}

// seat is a sale, which continues through replacements, swaps and rebookings.
type seat struct {
	line              dems.ExportLine
	ticket            dems.Ticket
	event             int
	sold, cancelledAt time.Time
}

func newBooks() *books {
	return &books{events: map[dems.EventKey]int{}, seats: map[uint64]*seat{}, orders: map[dems.OrderKey]dems.ExportKind{}}
}

// update follows a successful command, or the passage of time if c is zero.
func (b *books) update(s *site, c dems.Command, result dems.Result) {
	b.export = s.export()
	if result.Outcome == dems.Created && c.Op == dems.AddEvent {
		b.eventCount++
		b.events[c.Event] = b.eventCount
	}

	current, orders := map[uint64]*seat{}, map[dems.OrderKey]dems.ExportKind{}
	for _, line := range b.export {
		if line.OrderID != "" {
			orders[dems.OrderKey{Customer: line.Customer, ID: line.OrderID}] = line.Kind
		}
		for _, ticket := range *cmp.Or(line.Tickets, new([]dems.Ticket)) {
			current[ticket.Number] = &seat{line: line, ticket: ticket, event: b.events[line.Event.Key], sold: s.now}
		}
	}

	b.updateSeats(current, c, result, s.now)
	for key, kind := range b.orders {
		if orders[key] == "" {
			b.endedOrders = append(b.endedOrders, row(key.Customer, key.ID, finalState(c, kind), s.now))
		}
	}
	b.orders = orders
}

func (b *books) updateSeats(current map[uint64]*seat, c dems.Command, result dems.Result, now time.Time) {
	issued := slices.DeleteFunc(slices.Sorted(maps.Keys(current)), func(number uint64) bool { return b.seats[number] != nil })

	for _, number := range slices.Sorted(maps.Keys(b.seats)) {
		if current[number] != nil {
			continue
		}
		gone := b.seats[number]
		delete(b.seats, number)

		reason := "cancelled"
		at := slices.IndexFunc(issued, func(next uint64) bool { return succeeds(c, result, gone, current[next]) })
		switch {
		case at >= 0:
			reason = map[dems.Op]string{dems.SwapEvent: "swapped", dems.RemoveEvent: "rebooked", dems.ReplaceTicket: "replaced"}[c.Op]
			if current[issued[at]].line.Customer != gone.line.Customer {
				reason = "transferred"
			}
			b.seats[issued[at]] = gone
			issued = slices.Delete(issued, at, at+1)
		case c.Bookings == dems.Archive:
			reason = "archived"
		case c.Op == dems.RemoveEvent:
			reason, gone.cancelledAt = "event_removed", now
		default:
			gone.cancelledAt = now
		}
		b.endedSeats = append(b.endedSeats, row(number, reason, now))
	}

	for _, number := range issued {
		b.seats[number] = current[number]
		b.sales = append(b.sales, current[number])
	}
	for number, sale := range b.seats {
		sale.line, sale.ticket, sale.event = current[number].line, current[number].ticket, current[number].event
	}
}

// succeeds reports whether c has issued next in place of gone.
func succeeds(c dems.Command, result dems.Result, gone, next *seat) bool {
	switch c.Op {
	case dems.ReplaceTicket:
		return next.ticket.Number == result.Tickets[0].Number
	case dems.SwapEvent:
		return next.line.Customer == c.Customer && next.line.Event.Key == c.Event
	}

	return slices.ContainsFunc(result.Affected, func(a dems.Affected) bool {
		isOf := func(s *seat) bool {
			return s.line.Customer == a.Customer && s.line.OrderID == a.OrderID && s.line.Category == a.Category
		}
		return a.Outcome == dems.Rebooked && isOf(gone) && isOf(next) && next.line.Event.Key == a.Event
	})
}

// finalState returns the state of an order, with lines of some kind, that c has ended.
func finalState(c dems.Command, kind dems.ExportKind) string {
	switch {
	case c.Op == 0:
		return "expired"
	case c.FromOrder != nil:
		return "taken_over"
	case kind == dems.ExportHold:
		return "released"
	case c.Op == dems.ReplaceTicket:
		return "transferred"
	case c.Bookings == dems.Archive:
		return "archived"
	}
	return "cancelled"
}

// row formats values as rows does.
func row(values ...any) string {
	cells := make([]string, len(values))
	for i, value := range values {
		cells[i] = fmt.Sprint(value)
		if t, ok := value.(time.Time); ok {
			cells[i] = map[bool]string{false: t.UTC().Format(database.InstantLayout)}[t.IsZero()]
		}
	}
	return strings.Join(cells, "|")
}

func (b *books) expectIn(t *testing.T, target string) {
	t.Helper()
	expectExport(t, target, b.export)
	expectSet(t, target, "select number, end_reason, ended_at from tickets where ended_at is not null", b.endedSeats)
	expectSet(t, target, "select customer_id, order_id, state, ended_at from orders where ended_at is not null", b.endedOrders)
	expectRows(t, target, "select count(*) from events", strconv.Itoa(b.eventCount))
	expectSet(t, target, "select day, event_ref, event_id, ticket_type, sold, cancelled from daily_sales", b.dailySales(t))
}

func (b *books) dailySales(t *testing.T) (want []string) {
	zones := map[dems.City]*time.Location{}
	for city, name := range map[dems.City]string{toronto: "America/Toronto", montreal: "Asia/Kolkata"} {
		var err error
		zones[city], err = time.LoadLocation(name)
		must(t, err)
	}

	counts := map[string][2]int{}
	for _, sale := range b.sales {
		for column, at := range []time.Time{sale.sold, sale.cancelledAt} {
			if !at.IsZero() {
				id := sale.line.Event.Key.ID
				key := row(at.In(cmp.Or(zones[id.City], time.UTC)).Format(time.DateOnly), sale.event, id, sale.ticket.TicketType)
				count := counts[key]
				count[column]++
				counts[key] = count
			}
		}
	}
	for key, count := range counts {
		want = append(want, row(key, count[0], count[1]))
	}
	return want
}

// expectExport compares the rows that have not ended with export, without the mirror's own comparison.
func expectExport(t *testing.T, target string, export []dems.ExportLine) {
	t.Helper()
	var events, orders, items, tickets []string
	for _, line := range export {
		key := line.Event.Key
		switch {
		case line.Kind == dems.ExportEvent:
			d := line.Event.Body().Details
			events = append(events, row(key, key.ID.City, d.Title, line.Event.Start().Date, d.StartTime, d.EndDate, d.EndTime, d.Venue, line.Event.Capacity))
		case line.Kind == dems.ExportHold && line.OrderID != "":
			orders = append(orders, row(line.Customer, line.OrderID, "held", line.Expires))
			items = append(items, row(line.Customer, line.OrderID, key, line.Category, line.Seats))
		case line.Kind == dems.ExportBooking:
			if line.OrderID != "" {
				orders = append(orders, row(line.Customer, line.OrderID, "booked", ""))
			}
			for _, ticket := range *line.Tickets {
				tickets = append(tickets, row(ticket.Number, key, line.Customer, line.OrderID, line.Category, ticket.Place, ticket.TicketType, ticket.CheckedIn))
			}
		}
	}
	slices.Sort(orders)

	expectSet(t, target, `select event_type || '/' || event_id, city, title, date, start_time, end_date, end_time, venue, capacity
		from events where ended_at is null`, events)
	expectSet(t, target, "select customer_id, order_id, state, expires_at from orders where ended_at is null", slices.Compact(orders))
	expectSet(t, target, `select customer_id, order_id, event_type || '/' || event_id, category, seats
		from cart_items join orders o on o.id = order_ref join events e on e.id = event_ref where o.ended_at is null`, items)
	expectSet(t, target, `select number, event_type || '/' || event_id, t.customer_id, order_id, category, place, ticket_type, checked_in_at
		from tickets t join events e on e.id = event_ref and e.ended_at is null left join orders o on o.id = order_ref and o.ended_at is null
		where t.ended_at is null`, tickets)
}

// TestResyncAgainstModel trims random histories at random moments. A copy that started from an export, and then missed changes again
// and again, must equal the export, keep all its rows, and be able to follow.
func TestResyncAgainstModel(t *testing.T) {
	for seed := range uint64(testscale.Of(2, 100)) {
		s, target := newSite(t), newDatabase(t)
		random := &randomCommands{Rand: rand.New(rand.NewPCG(seed, 2)), site: s}
		play := func() {
			s.addEvent("TOR:filler", "At least one change")
			for range 20 + random.IntN(100) {
				s.wait(random.pause())
				s.try(random.next(s.export()))
			}
		}

		play()
		s.trim()
		s.sync(target).expect(0, "export")

		const gaps = 4
		for range gaps {
			play()
			s.sync(target)
			expectExport(t, target, s.export())
			ended := rows(t, target, "select * from tickets where ended_at is not null")

			play()
			s.trim()
			s.sync("--resync", target)
			expectExport(t, target, s.export())
			expectSet(t, target, "select * from tickets where end_reason <> 'unknown' or ended_at < (select max(ended_at) from gaps)", ended)
		}
		expectRows(t, target, "select count(started_at) from gaps", strconv.Itoa(gaps))
	}
}
