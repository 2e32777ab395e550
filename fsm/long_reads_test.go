package fsm

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"dems"
	"dems/cluster"
)

// longReads is what a comparison keeps to check pages of schedules and frozen states.
type longReads struct {
	frozen        Frozen
	frozenQueries []cluster.Query
	frozenAnswers []cluster.Answer

	pageAnswers map[cluster.Query]cluster.Answer // at the last look
}

func resultOf(t testing.TB, answer cluster.Answer) dems.Result {
	t.Helper()
	results, err := cluster.DecodeResults(answer.Result)
	if err != nil || len(results) != 1 {
		t.Fatalf("%d results: %v", len(results), err)
	}
	return results[0]
}

// compareFrozen checks that a state that was frozen some steps ago still answers as the machine did then.
func (c *comparison) compareFrozen() {
	c.t.Helper()
	if c.batch%8 != 0 {
		return
	}

	for i := range c.frozenQueries {
		if got := c.frozen.Query(&c.frozenQueries[i]); !reflect.DeepEqual(got, c.frozenAnswers[i]) {
			c.t.Fatalf("by %d the frozen answer to %+v has changed", c.index, c.frozenQueries[i].Command)
		}
	}

	queries := []cluster.Query{{Kind: cluster.RevocationsQuery}}
	for command := range c.watched {
		queries = append(queries, cluster.Query{Kind: cluster.OperationQuery, Command: command})
	}

	c.frozenQueries, c.frozenAnswers = nil, nil
	for i := range queries {
		if c.first.Steps(&queries[i]) > 1 { // only reads whose cost grows with the state are frozen
			c.frozenQueries = append(c.frozenQueries, queries[i])
			c.frozenAnswers = append(c.frozenAnswers, c.first.Query(&queries[i]))
		}
	}
	c.frozen = c.first.Freeze(c.frozenQueries)
}

// compareSchedulePages checks that the pages of a schedule make the whole of it, and that the version of a page grows
// whenever the page changes.
func (c *comparison) compareSchedulePages() {
	c.t.Helper()
	for page, before := range c.pageAnswers {
		now := c.first.Query(&page)
		if now.Version < before.Version || now.Version == before.Version && !bytes.Equal(now.Result, before.Result) {
			c.t.Fatalf("at %d the page %+v has version %d; it had %d", c.index, page.Browse, now.Version, before.Version)
		}
	}

	c.pageAnswers = map[cluster.Query]cluster.Answer{}
	for command := range c.watched {
		if command.Op != dems.GetBookingSchedule {
			continue
		}

		query := cluster.Query{Kind: cluster.OperationQuery, Command: command}
		whole := resultOf(c.t, c.first.Query(&query))
		query.Browse.Limit = 1 + int(c.batch%3)
		if joined := c.joinPages(query); !reflect.DeepEqual(joined, whole) {
			c.t.Fatalf("at %d the pages of %s differ from its schedule:\n%s", c.index, command.Customer, difference(whole, joined))
		}
	}
}

func (c *comparison) joinPages(query cluster.Query) (joined dems.Result) {
	for {
		c.pageAnswers[query] = c.first.Query(&query)
		page := resultOf(c.t, c.pageAnswers[query])
		if len(page.Bookings) > query.Browse.Limit {
			c.t.Fatalf("at %d a page of %d has %d bookings", c.index, query.Browse.Limit, len(page.Bookings))
		}

		joined.Code, joined.Customer = page.Code, page.Customer
		joined.Bookings, joined.Tickets = append(joined.Bookings, page.Bookings...), append(joined.Tickets, page.Tickets...)
		joined.Holds, joined.Waits = append(joined.Holds, page.Holds...), append(joined.Waits, page.Waits...)
		joined.Captions = append(joined.Captions, page.Captions...)
		if page.Event.Key == (dems.EventKey{}) {
			return joined
		}
		query.Browse.After = page.Event.Cursor()
	}
}

// Each query is frozen alone, because another one could make Freeze protect what this one reads.
func TestFrozenReadsOutlastACancellation(t *testing.T) {
	for _, op := range []dems.Op{dems.ListBookings, dems.PreviewRemoval, dems.GetBookingSchedule} {
		s := level4Scenario(t)
		s.raiseTo(cluster.Level6)
		s.ok(s.plan("TOR:main", dems.PlanRow{Places: "1-9"}), s.event("a", 9, dems.Details{Plan: "TOR:main"}))
		s.ok(s.seats(dems.BookEvent, "bob", "a*2"))

		query := cluster.Query{Kind: cluster.OperationQuery, Command: dems.Command{
			Op: op, By: user(testManager), Customer: s.user("bob"), Event: s.item("a").Event, Limit: dems.MaxPage,
			Bookings: dems.Rebook,
		}}
		want := resultOf(t, s.machine.Query(&query))
		frozen := s.machine.Freeze([]cluster.Query{query})
		s.want(dems.OK, s.seats(dems.CancelEvent, "bob", "a")) // ok would take a snapshot, which protects everything
		if got := resultOf(t, frozen.Query(&query)); got.Code != dems.OK || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %s, with the difference\n%s", op, got.Code, difference(want, got))
		}
	}
}

// A query with Brief set is declined if it would cost more than briefSteps, and only then.
func TestBriefQueriesAreDeclinedByTheirCost(t *testing.T) {
	s := level3Scenario(t)
	manager, hall := user(testManager), s.item("hall").Event
	s.want(dems.OK, s.event("hall", 300, dems.Details{}))

	reads := []dems.Command{
		{Op: dems.GetBookingSchedule, By: manager, Customer: s.user("ann")},
		{Op: dems.ListEventAvailability, By: manager, Event: dems.EventKey{Type: dems.Seminar}},
		{Op: dems.ListBookings, By: manager, Event: hall, Limit: dems.MaxPage},
		{Op: dems.ListWaitlist, By: manager, Event: hall, Limit: dems.MaxPage},
		{Op: dems.PreviewRemoval, By: manager, Event: hall, Bookings: dems.Rebook},
	}
	const notDeclined cluster.Decline = 0
	expect := func(want cluster.Decline) {
		t.Helper()
		for _, command := range reads {
			query := cluster.Query{Kind: cluster.OperationQuery, Command: command, Brief: true}
			if got := s.machine.Query(&query).Declined; got != want {
				t.Errorf("%s is declined with %d, want %d", command.Op, got, want)
			}
			query.Brief = false
			if resultOf(t, s.machine.Query(&query)).Code != dems.OK {
				t.Errorf("%s has no whole answer", command.Op)
			}
		}
		for _, browse := range []dems.Browse{{Limit: dems.MaxPage}, {Limit: 1, Query: "missing"}} {
			if got := s.machine.Picture().BrowseBriefly(&browse).Declined; got != want {
				t.Errorf("%+v is declined with %d, want %d", browse, got, want)
			}
		}
	}
	expect(notDeclined)

	// 300 bookings or waiting customers exceed briefSteps, which is 256. A search skips four events in a step
	// (skippedPerStep), so it needs more than 1,024 events.
	var commands []dems.Command
	for i := range 1100 {
		details := dems.Details{Date: dems.Date{Year: 31, Month: uint8(1 + i%12), Day: 1}}
		commands = append(commands, s.event(fmt.Sprint("e", i), 1, details))
	}
	for i := range 300 {
		commands = append(commands, s.seats(dems.BookEvent, "ann", fmt.Sprint("e", i)))
		commands = append(commands, s.seats(dems.BookEvent, fmt.Sprint("guest", i), "hall"))
	}
	for i := range 300 {
		commands = append(commands, s.seats(dems.JoinWaitlist, fmt.Sprint("late", i), "hall"))
	}
	for batch := range slices.Chunk(commands, 500) {
		if slices.ContainsFunc(s.do(batch...), func(r dems.Result) bool { return r.Code != dems.OK }) {
			t.Fatal("a command is refused")
		}
	}
	expect(cluster.DeclinedLong)

	for limit, want := range map[int]cluster.Decline{dems.DefaultPage: notDeclined, dems.MaxPage: cluster.DeclinedLong} {
		page := cluster.Query{Kind: cluster.OperationQuery, Command: reads[0], Browse: dems.Browse{Limit: limit}, Brief: true}
		if got := s.machine.Query(&page).Declined; got != want {
			t.Errorf("%d events of a long schedule are declined with %d, want %d", limit, got, want)
		}
	}

	usual := dems.Browse{Limit: dems.DefaultPage}
	if answer := s.machine.Picture().BrowseBriefly(&usual); !reflect.DeepEqual(answer, s.machine.Picture().Browse(&usual)) {
		t.Errorf("a page of the default size is declined with %d", answer.Declined)
	}
}
