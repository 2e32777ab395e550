package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// testZones lie east and west of UTC. Some are half an hour off, or change their clocks by half an hour, or at midnight.
var testZones = []string{
	"America/Toronto", "Europe/London", "Asia/Kolkata", "Pacific/Kiritimati", "Pacific/Pago_Pago", "Australia/Lord_Howe",
	"America/Havana",
}

// clockChanges are the days before the nights in which those zones change their clocks.
var clockChanges = []dems.Date{
	{Year: 19, Month: 3, Day: 9}, {Year: 19, Month: 3, Day: 30}, {Year: 19, Month: 4, Day: 6},
	{Year: 19, Month: 10, Day: 5}, {Year: 19, Month: 10, Day: 26}, {Year: 19, Month: 11, Day: 2},
}

// TestDeskAgainstModel is TestSeasonsAgainstModel for clusters that are raised to level 8. That level adds features for
// the box-office desk. The test moves the time to around the ends of events, switches closeAtEnd on and off, and
// changes the cities' time zones. Managers override the limit on seats per customer, and search for tickets.
func TestDeskAgainstModel(t *testing.T) {
	wanted := []string{
		"an event has ended", "an event is about to end", "a waiting list pauses after the end", "a waiting list resumes after the end",
		"an order exceeds the limit", "overLimit forbidden_role", "overLimit too_many_seats", "overLimit event_full",
		"search upgrade_required", "search forbidden_role", "a code finds", "a number finds",
		"an order finds", "a name finds", "other spelling finds",
	}

	runComparisons(t, minSeeds(2), wanted, func(t *testing.T, seed uint64) *comparison {
		c, searched := newComparison(t, seed), map[cluster.TicketSearch]version{}
		c.leaveLevel1(cluster.Level7)
		c.drawsOwn = true
		c.drawsOrders = true
		c.drawsPlaces = true
		c.drawsLevel8 = true
		c.script = c.allPlans()
		for range 15 {
			c.step()
			c.compareSearches(searched)
		}

		c.applyRaise(cluster.Level8)
		c.compareVersions()
		c.applyChange(cluster.Change{Kind: cluster.PutOffsets, Offsets: offsetsOf(t, testZones...)})
		for _, city := range c.first.Cities() {
			c.setRandomZone(city.City)
		}

		for round := range 80 {
			c.stepThroughEnds()
			c.compareSearches(searched)
			if round%4 == 0 {
				c.pauseWaitlistAfterEnd(round)
			}
		}
		c.feedConsumer.compare(c.first.Picture())
		return c
	})
}

// applyChange applies an operator's change that the model has made already.
func (c *comparison) applyChange(change cluster.Change) {
	c.t.Helper()
	applied := c.apply(&cluster.Entry{Kind: cluster.ChangeEntry, Change: change})
	if err := c.first.CheckInvariants(); err != nil || applied.Refused != "" {
		c.t.Fatalf("at %d %+v: %v %s", c.index, change, err, applied.Refused)
	}
	c.compareFacts(applied)
	c.compareCatalogue()
}

func (c *comparison) setRandomZone(city dems.City) {
	c.t.Helper()
	zone := anyOf(c, testZones)
	c.model.catalogue.zones[city.String()] = zone
	c.model.step(c.model.state.WithZone(city, loadZone(c.t, zone)))
	c.applyChange(cluster.Change{Kind: cluster.PutZone, City: dems.NamedCity{City: city}, Zone: zone})
}

func (c *comparison) closeAtEnd(closes bool) {
	c.t.Helper()
	c.model.catalogue.closesAtEnd = &closes
	c.model.step(c.model.state.WithSettings(&dems.Settings{MonthlyLimit: c.model.catalogue.limit, CloseAtEnd: &closes}))
	c.applyChange(closeAtEndChange(closes))
}

// stepThroughEnds is step, but may first change a setting or a zone, or move the time to just before an event ends.
func (c *comparison) stepThroughEnds() {
	c.t.Helper()
	switch c.random.IntN(16) {
	case 0, 1, 2:
		c.closeAtEnd(!c.oneIn(4))
	case 3:
		c.closeWhenOver(c.oneIn(2))
	case 4, 5:
		c.setRandomZone(c.city())
	}
	if events := c.model.all().Events; len(events) > 0 && c.oneIn(3) {
		if end, ends := c.model.state.End(anyOf(c, events).Key); ends { // a few stamps later, it has ended
			c.confirmed = end.Add(-c.secondsBetween(0, 2))
		}
	}

	c.step()
	browse := c.anyBrowse()
	browse.OnSale = true
	c.comparePage(browse, c.model.browse(browse, dems.EventView{}))
}

// pauseWaitlistAfterEnd books just before and after the end of an event, mostly on a night when some clocks change. It then
// frees a seat while somebody waits, and opens the sales again.
func (c *comparison) pauseWaitlistAfterEnd(round int) {
	c.t.Helper()
	var s scenario
	name := fmt.Sprint("night-", round)
	event := s.item(name).Event
	do := func(commands ...dems.Command) { c.propose(c.timed(commands)) }
	type counts struct{ waiting, available uint32 }
	note := func(what string, want counts) {
		if view := c.model.event(event); view.Waiting != want.waiting || view.Available() != want.available {
			c.t.Fatalf("at %d it is not so that %s: %+v", c.index, what, view)
		}
		c.happened[what]++
	}

	c.closeWhenOver(false)
	c.closeAtEnd(true)
	ends := dems.NewTimeOfDay(c.random.IntN(4), 15*c.random.IntN(4)) // 00:00 to 03:45, when clocks change
	do(s.event(name, 1, dems.Details{Date: anyOf(c, clockChanges), StartTime: dems.NewTimeOfDay(20, 0), EndTime: ends}))
	end, _ := c.model.state.End(event)

	c.confirmed = end.Add(-30 * time.Second)
	do(s.seats(dems.BookEvent, "first", name), s.seats(dems.JoinWaitlist, "next", name))
	note("an event is about to end", counts{waiting: 1, available: 0})

	c.confirmed = end.Add(time.Second)
	do(s.seats(dems.CancelEvent, "first", name))
	note("a waiting list pauses after the end", counts{waiting: 1, available: 1})
	do(s.seats(dems.BookEvent, "late", name))
	note("an event has ended", counts{waiting: 1, available: 1})

	switch c.random.IntN(3) {
	case 0:
		c.closeAtEnd(false)
	case 1:
		c.confirmed = end.Add(-time.Hour)
	default:
		do(s.event(name, omitCapacity, dems.Details{Date: days[5]})) // postponed to the next year
	}
	do(s.seats(dems.BookEvent, "late", name))
	note("a waiting list resumes after the end", counts{waiting: 0, available: 0})
	do(s.removal(name, dems.CancelBookings))
}

// oftenOverLimit gives some orders overLimit. Most of them come from the manager of their first event.
func (c *comparison) oftenOverLimit(command dems.Command) dems.Command {
	if items := command.OrderItems(); command.Op == dems.PutOrder && len(items) > 0 && c.oneIn(3) {
		command.OverLimit = true
		if !c.oneIn(6) {
			command.By = c.managerOf(items[0].Event)
		}
	}
	return command
}

func (c *comparison) noteOverLimit(fact *cluster.Fact) {
	if !fact.Command.OverLimit {
		return
	}

	c.happened["overLimit "+fact.Result.Code.String()]++
	for _, line := range c.model.export() {
		isSold := fact.Result.Code == dems.OK && line.OrderID == fact.Command.OrderID && line.Customer == fact.Command.Customer
		if isSold && line.Seats > max(1, shownDetails(c.model.event(line.Event.Key)).SeatsPerCustomer) {
			c.happened["an order exceeds the limit"]++
		}
	}
}

// compareSearches searches the events, and the tickets in each way. seen has the last answer to each search.
func (c *comparison) compareSearches(seen map[cluster.TicketSearch]version) {
	c.t.Helper()
	// The queries are variations on the titles and venues of the random events, such as "Café Zoë" and "Hamlet".
	browse := dems.Browse{Limit: 9, Query: c.anyWord("cafe", "CAFÉ", "let ham", "ham’let", "hamlét", "jazz all", "one x")}
	events := c.model.browse(browse, dems.EventView{})
	c.comparePage(browse, events)
	if len(events) > 0 && strings.Contains(browse.Query, "ham") {
		c.happened["other spelling finds"]++
	}

	ticket := []dems.Ticket{{Number: 1 + c.random.Uint64N(c.first.lastBooking+1), OrderID: "none"}} // probably cancelled
	if valid := c.model.all().Tickets; len(valid) > 0 && !c.oneIn(4) {
		ticket[0] = anyOf(c, valid)
	}
	c.first.codes.fillIn(ticket)

	for how, query := range []string{
		ticket[0].Code.String(), fmt.Sprint(ticket[0].Number), ticket[0].OrderID,
		// These are variations on ownNames, visitors and short IDs.
		c.anyWord("alice", "LIC", "c_d auth", "0001", "visit or", "li alice a li", "TORC0001", "torc:alice"),
	} {
		if query == "" {
			continue
		}

		search, ofCode := searchFor(anyOf(c, []dems.UserID{c.manager(), c.manager(), user(testShop), c.customer()}), query), uint64(0)
		search.LocalTime = noonAfter(anyOf(c, days))
		if how == 0 { // the query is the code
			search.Code, ofCode = ticket[0].Code, ticket[0].Number
		}

		want := c.model.state.SearchTickets(search.By, query, ofCode, search.LocalTime)
		want.Tickets = want.Tickets[:min(len(want.Tickets), dems.MaxFoundTickets+1)] // one extra shows that there are more
		c.compareSearch(&search, want, seen)
		c.happened["search "+want.Code.String()]++
		c.happened[[]string{"a code", "a number", "an order", "a name"}[how]+" finds"] += len(want.Tickets)
	}
}

// searchFor builds the search that a front end would send for an ASCII query. The query may be a name, an order ID or,
// unless it begins with 0, a ticket number. It is never read as a ticket code.
func searchFor(by dems.UserID, query string) cluster.TicketSearch {
	name := strings.ReplaceAll(query, " ", "-")
	search := cluster.TicketSearch{By: by, LocalTime: testTime, OrderID: query, Name: name, Words: strings.ToLower(name)}
	if query[0] != '0' {
		search.Ticket, _ = strconv.ParseUint(query, 10, 64)
	}
	return search
}

func (c *comparison) compareSearch(search *cluster.TicketSearch, want dems.Result, seen map[cluster.TicketSearch]version) {
	c.t.Helper()
	for _, m := range []*Machine{c.first, c.second} {
		answer := m.Query(&cluster.Query{Kind: cluster.TicketQuery, Search: search})
		if !bytes.Equal(answer.Result, cluster.AppendResults(nil, []dems.Result{want})) {
			c.t.Fatalf("at %d %+v differs from the model (-):\n%s", c.index, search, difference(want, c.resultOf(answer)))
		}

		before, wasAsked := seen[*search]
		if answer.Version < before.number || wasAsked && answer.Version == before.number && !slices.Equal(answer.Result, before.result) {
			c.t.Fatalf("at %d %+v has version %d after %d", c.index, search, answer.Version, before.number)
		}
		seen[*search] = version{answer.Version, answer.Result}
	}
}
