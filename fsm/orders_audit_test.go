package fsm

import (
	"maps"
	"reflect"
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/oracle/ledger"
)

// This file checks the guarantees for orders on the machine's own results and exports, so it also finds a bug that the
// model shares. The ledgers in feed_consumer_test.go do the same for numbered seats.

// room is the free seats of an event under "", and those of each of its categories.
type room map[string]int

func (r room) take(party dems.Party) { r.add(party.Category, -int(party.Count())) }

func (r room) giveBack(party dems.Party) { r.add(party.Category, int(party.Count())) }

func (r room) add(category string, seats int) {
	r[""] += seats
	if category != "" {
		r[category] += seats
	}
}

func (r room) fits(party dems.Party) bool { return min(r[""], r[party.Category]) >= int(party.Count()) }

func takesSeats(line *dems.ExportLine) bool {
	return line.Kind == dems.ExportBooking || line.Kind == dems.ExportHold
}

// roomsOf returns the room that an export leaves at each event.
func roomsOf(export []dems.ExportLine) map[dems.EventKey]room {
	rooms := map[dems.EventKey]room{}
	for i := range export {
		switch line := &export[i]; {
		case line.Kind == dems.ExportEvent:
			r := room{"": int(line.Event.Capacity)}
			for name, seats := range line.Event.Body().Details.Categories.All() {
				r[name] = int(seats)
			}
			rooms[line.Event.Key] = r
		case takesSeats(line):
			rooms[line.Event.Key].take(line.Party)
		}
	}
	return rooms
}

// auditSeats checks that no capacity or category is exceeded, and that no party is on a waiting list although there are
// seats for it.
func (c *comparison) auditSeats() {
	c.t.Helper()
	rooms := roomsOf(c.exported)
	for event, r := range rooms {
		if slices.Min(slices.Collect(maps.Values(r))) < 0 {
			c.t.Fatalf("at %d %s is oversold: its free seats are %v", c.index, event, r)
		}
	}

	for _, line := range c.exported {
		if line.Kind != dems.ExportWait || c.mayPauseWaitlist(line.Event.Key) {
			continue
		}
		if r := rooms[line.Event.Key]; r.fits(line.Party) && c.needsOnlyFreeSeats(&line) {
			c.t.Fatalf("at %d %+v waits, and the free seats are %v", c.index, line, r)
		}
	}
}

// needsOnlyFreeSeats reports whether a waiting party is served as soon as enough seats are free. It may not be if its seats
// are numbered, because they may have to be adjacent, or if sales haven't opened.
func (c *comparison) needsOnlyFreeSeats(wait *dems.ExportLine) bool {
	m, event := c.model, wait.Event.Key
	awaitsOpening := m.has(feature.Tickets) && m.AtLeast.Before(shownDetails(m.event(event)).Opens)
	return !m.state.Hall(event).Numbers(wait.Category) && !awaitsOpening
}

// auditOrders checks that the seats under the name of an order are exactly its items, all held or all booked.
func (c *comparison) auditOrders() {
	c.t.Helper()
	orders := map[dems.Command][]*dems.ExportLine{} // by the query for them
	for i := range c.exported {
		if line := &c.exported[i]; line.OrderID != "" {
			query := orderQuery(line.Customer, line.OrderID)
			orders[query] = append(orders[query], line)
		}
	}

	for query, lines := range orders {
		result := c.ask(query)
		if result.Code != dems.OK || len(result.Order.Items) != len(lines) {
			c.t.Fatalf("at %d the order %+v has %d lines in the export", c.index, result.Order, len(lines))
		}

		for _, line := range lines {
			item := dems.Item{Event: line.Event.Key, Seats: line.Seats, Category: line.Category, Places: line.Places}
			item.TicketTypes = line.TicketTypes
			hasItem := slices.Contains(itemsOf(*result.Order), item)
			hasState := (line.Kind == dems.ExportHold) == (result.Order.State == dems.Held)
			if !hasItem || !hasState || !line.Expires.Equal(result.Order.Expires) {
				c.t.Fatalf("at %d the order %+v has the line %+v", c.index, result.Order, line)
			}
		}
	}
}

func orderQuery(customer dems.UserID, id string) dems.Command {
	return dems.Command{Op: dems.GetOrder, By: customer, Customer: customer, Party: dems.Party{OrderID: id}}
}

func (c *comparison) ask(query dems.Command) dems.Result {
	c.t.Helper()
	return c.resultOf(c.first.Query(&cluster.Query{Kind: cluster.OperationQuery, Command: query}))
}

// auditCommand applies one command alone, so that the exports before and after it show what it has done.
func (c *comparison) auditCommand() {
	c.t.Helper()
	command, before := c.command(), c.exported
	applied := c.propose([]dems.Command{command})
	result := c.resultOf(cluster.Answer{Result: applied.Results})

	facts := factsOf(c.t, applied.Facts)
	if len(facts) > 0 && facts[0].Timed != "" { // the entry's time has also opened sales, which changes the export too
		return
	}
	if result.Code != dems.OK || result.Replayed {
		if !reflect.DeepEqual(before, c.exported) {
			c.t.Fatalf("at %d %+v is not executed, but changes:\n%s", c.index, command, difference(before, c.exported))
		}
		return
	}

	if command.Op == dems.PutOrder {
		order := c.ask(orderQuery(command.Customer, command.OrderID)).Order
		if order == nil || !slices.EqualFunc(itemsOf(*order), command.OrderItems(), ledger.Fulfils) {
			c.t.Fatalf("at %d an order of %v is %+v", c.index, command.OrderItems(), order)
		}
	}
	for _, fact := range facts {
		c.auditOvertaking(before, fact.Effects)
	}
}

// auditOvertaking checks that a waiting party was only passed over if it didn't fit. It undoes the effects from last to
// first, to learn how many seats were free when each party was served.
func (c *comparison) auditOvertaking(before []dems.ExportLine, effects []dems.SeatEffect) {
	c.t.Helper()
	rooms := roomsOf(c.exported)
	for i, served := range slices.Backward(effects) {
		if served.Reason != dems.ReasonWaitlist {
			continue
		}

		r := rooms[served.Event]
		r.giveBack(served.Party)

		line := filter(before, func(l *dems.ExportLine) bool {
			return l.Kind == dems.ExportWait && l.Event.Key == served.Event
		})
		position := slices.IndexFunc(line, func(l dems.ExportLine) bool { return l.Customer == served.Customer })
		for _, ahead := range line[:position] {
			hasLeft := slices.ContainsFunc(effects[:i], func(e dems.SeatEffect) bool {
				return e.Customer == ahead.Customer && e.Event == served.Event
			})
			if hasLeft {
				continue
			}

			c.happened["a party is overtaken"]++
			if r.fits(ahead.Party) && c.needsOnlyFreeSeats(&ahead) {
				c.t.Fatalf("at %d %+v overtakes %+v, and the free seats are %v", c.index, served, ahead, r)
			}
		}
	}
}

// learnCodes tells the model the codes of the tickets that an answer shows for the first time. So the comparison
// finds a code that changes. No two tickets may have the same, not even in different clusters.
func (c *comparison) learnCodes(result *dems.Result) {
	c.t.Helper()
	for _, t := range codedTickets(result) {
		owner, isIssued := c.issued[t.Code]
		switch {
		case t.Code == dems.TicketCode{} && (c.awaitsKey || result.Replayed): // a restored cluster issues no codes until its raise
		case t.Code == dems.TicketCode{}:
			c.t.Fatalf("at %d ticket %d has no code", c.index, t.Number)
		case isIssued && owner != t.Number, slices.Contains(c.strayCodes, t.Code):
			c.t.Fatalf("at %d ticket %d has the code of another", c.index, t.Number)
		case c.model.codes[t.Number] == dems.TicketCode{}:
			c.issued[t.Code], c.model.codes[t.Number] = t.Number, t.Code
		}
	}
}
