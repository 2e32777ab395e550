package fsm

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/ending"
	"dems/internal/feature"
)

// TestSeasonsAgainstModel is TestUsheringAgainstModel for clusters that are raised to level 7. Their time jumps back and
// forth between the moments at which their events are over, closeWhenOver goes on and off, and events are archived.
func TestSeasonsAgainstModel(t *testing.T) {
	wanted := []string{
		"tickets are archived", "used tickets are archived", "a booked order goes on", "a held order goes on",
		"an archive ends a hold", "an archive ends a wait", "not over", "used tickets are affected", "a list rests",
		"a setting wakes a list", "a corrected clock wakes a list", "a new date wakes a list",
	}

	playClusters(t, 3, wanted, func(t *testing.T, seed uint64) *comparison {
		c := newComparison(t, seed)
		c.raise(cluster.Level6)
		c.drawsOwn, c.drawsOrders, c.drawsPlaces = true, true, true
		c.script = c.allPlans()
		c.steps(30)
		c.compareQuery(c.archival(dems.PreviewRemoval))
		c.orderRaise(cluster.Level7)
		c.compareVersions()

		for round := range 120 {
			c.stepThroughSeasons()
			if round%8 == 0 {
				c.restAndWake(round / 8)
			}
		}
		c.follower.compare(c.first.Picture())
		return c
	})
}

// noonAfter returns when the events of a day are over.
func noonAfter(day dems.Date) time.Time {
	return time.Date(2000+int(day.Year), time.Month(day.Month), int(day.Day)+1, 12, 0, 0, 0, time.UTC)
}

func (c *comparison) stepThroughSeasons() {
	c.t.Helper()
	if c.oneIn(8) { // a few stamps later, the events of that day are over
		c.confirmed = noonAfter(anyOf(c, days)).Add(-c.seconds(0, 3))
	}
	if c.oneIn(8) {
		c.closeWhenOver(!c.oneIn(3))
	}

	c.step()
	c.compareQuery(c.archival(dems.PreviewRemoval))
	if c.oneIn(2) {
		c.propose(c.timed([]dems.Command{c.archival(dems.RemoveEvent)}))
	}

	browse := c.anyBrowse()
	browse.OnSale = true
	c.comparePage(browse, c.model.browse(browse, dems.EventView{}))
}

// archival returns the archiving of an event, or its preview. Mostly the event is in some order.
func (c *comparison) archival(op dems.Op) dems.Command {
	event := c.event()
	if orders := c.model.all().Orders; len(orders) > 0 && !c.oneIn(3) {
		event = anyOf(c, anyOf(c, orders).Items).Event
	}
	return dems.Command{Op: op, By: c.managerOf(event), Event: event, Bookings: dems.Archive}
}

func (c *comparison) closeWhenOver(closes bool) {
	c.t.Helper()
	change := closingChange(closes)
	c.model.catalogue.closes = &closes
	c.model.step(c.model.state.WithSettings(&dems.Settings{MonthlyLimit: c.model.catalogue.limit, CloseWhenOver: &closes}))

	c.compareFacts(c.apply(&cluster.Entry{Kind: cluster.ChangeEntry, Change: change}))
	c.compareCatalogue()
	if err := c.first.CheckInvariants(); err != nil {
		c.t.Fatal(err)
	}
}

func closingChange(closes bool) cluster.Change {
	return cluster.Change{Kind: cluster.PutSettings, Settings: dems.Settings{CloseWhenOver: &closes}, KeepsLimit: true}
}

// mayRest reports whether the list of an event may stay unserved because the event is over, or has ended.
func (c *comparison) mayRest(event dems.EventKey) bool {
	id, details, rule := event.ID, c.model.event(event).Details, ending.RuleAt(c.model.state.Level())
	mayHaveEnded := c.drawsDesk && rule.LocalEnd(id, details).Sub(c.model.AtLeast) <= 14*time.Hour
	return mayHaveEnded || c.model.has(feature.Seasons) && rule.IsOver(id, details, c.model.AtLeast)
}

// restAndWake frees a seat of an event that is over while somebody waits, and then ends the list's rest in one of four
// ways. That is seldom drawn.
func (c *comparison) restAndWake(round int) {
	c.t.Helper()
	var s till
	name := fmt.Sprint("rest-", round)
	event := s.item(name).Event
	do := func(commands ...dems.Command) { c.propose(c.timed(commands)) }
	waiting := func() uint32 { return c.model.event(event).Waiting }

	c.closeWhenOver(true)
	c.confirmed = noonAfter(days[0]).Add(-time.Hour)
	do(s.event(name, 1, dems.Details{Date: days[0], OfferSeconds: anyOf(c, []uint32{0, 60})}),
		s.seats(dems.BookEvent, "first", name), s.seats(dems.JoinWaitlist, "next", name))

	c.confirmed = c.confirmed.Add(2 * time.Hour)
	do(s.seats(dems.CancelEvent, "first", name), s.seats(dems.BookEvent, "late", name))
	if view := c.model.event(event); view.Waiting != 1 || view.Available() != 1 {
		c.t.Fatalf("at %d the list does not rest: %+v", c.index, view)
	}
	c.happened["a list rests"]++

	var how string
	switch round % 4 {
	case 0:
		how = "a setting"
		c.closeWhenOver(false)
		do(s.seats(dems.BookEvent, "late", name))
	case 1:
		how = "a corrected clock"
		c.confirmed = c.confirmed.Add(-2 * time.Hour)
		do(s.seats(dems.BookEvent, "late", name))
	case 2:
		how = "a new date"
		do(s.event(name, 0, dems.Details{Date: days[3]}))
	default:
		do(s.by(tillManager, s.seats(dems.HoldSeat, "late", name)), s.removal(name, dems.Archive))
		return
	}

	if waiting() != 0 || c.model.event(event).Available() != 0 {
		c.t.Fatalf("at %d %s does not wake the list", c.index, how)
	}
	c.happened[how+" wakes a list"]++
	do(s.removal(name, dems.CancelBookings))
}

// noteSeasonCoverage counts the situations of level 7 that a fact shows.
func (c *comparison) noteSeasonCoverage(fact *cluster.Fact) {
	note := func(what string, happened bool) {
		if happened {
			c.happened[what]++
		}
	}

	result := &fact.Result
	note("not over", result.Code == dems.NotOver)
	note("used tickets are affected", slices.ContainsFunc(result.Affected, func(a dems.Affected) bool {
		return a.Used != nil && *a.Used > 0
	}))
	if result.Archived == nil {
		return
	}

	note("tickets are archived", result.Archived.Tickets > 0)
	note("used tickets are archived", result.Archived.Used > 0)
	for _, o := range result.Archived.Orders {
		state := orderIn(c.model.state, o.Customer, o.ID).State
		note("a booked order goes on", state == dems.Booked)
		note("a held order goes on", state == dems.Held)
	}
	for _, effect := range result.Released {
		note("an archive ends a hold", effect.Outcome == dems.Released)
		note("an archive ends a wait", effect.Outcome == dems.Left)
	}
}

// lastYear is a day whose events are over at testTime.
var lastYear = dems.Date{Year: 25, Month: 5, Day: 10}

func seasonTill(t testing.TB) till {
	s, raise := newTill(t), raiseToCatalogue()
	raise.Level = cluster.Level7
	s.change(raise)
	return s
}

func TestArchivedTicketsNeverAdmitAgain(t *testing.T) {
	s := seasonTill(t)
	s.ok(s.event("gala", 9, dems.Details{Date: lastYear}), s.order("ann/o1", 0, "gala*2"))
	used, unused := s.code("ann", 1), s.code("ann", 2)
	s.ok(s.scan("gala", used), s.removal("gala", dems.Archive))
	if customers, orders := s.machine.customers.Len(), s.machine.orders.Len(); customers+orders != 0 {
		t.Errorf("%d customers and %d orders are left", customers, orders)
	}

	s.ok(s.event("gala", 9, dems.Details{}))
	s.wantText(s.ok(s.order("ann/o1", 0, "gala*1")).Order.Items[0].Tickets[0].Number, "3")
	s.step(dems.UnknownTicket, s.scan("gala", used))
	s.step(dems.UnknownTicket, s.scan("gala", unused))
	s.step(dems.NotOver, s.removal("gala", dems.Archive))
}

func TestGuestListVersion(t *testing.T) {
	s := seasonTill(t)
	s.ok(s.event("gala", 9, dems.Details{Date: lastYear}), s.event("other", 9, dems.Details{}), s.order("ann/o1", 0, "gala*2"))
	list := dems.Command{Op: dems.ListBookings, By: user(tillManager), Event: s.item("gala").Event, Limit: 9}
	archive := s.removal("gala", dems.Archive)

	for _, late := range []dems.Command{
		s.order("bob/o1", 0, "gala*1"), s.scan("gala", s.code("ann", 1)), s.ticket(dems.ReplaceTicket, tillShop, 2),
	} {
		saved, _ := s.query(dems.OK, list)
		archive.Version = saved.Version
		s.ok(late)
		s.step(dems.PreconditionFailed, archive)
	}

	// The sale after the list would have the version of the sale before it.
	s.wantText(s.do(s.order("cy/o1", 0, "gala*1"), list, s.order("di/o1", 0, "gala*1"))[1].Version, "0")

	archive.Version = s.ok(list).Version
	s.ok(s.order("bob/o2", 0, "other*1"))
	s.wantText(s.ok(archive).Archived.Tickets, "5")
}

func TestIdleClustersKeepTheirDay(t *testing.T) {
	s := seasonTill(t)
	isOutdated := func(at time.Time) bool { return s.machine.IsOutdated(cluster.Time{AtLeast: at, AtMost: at}) }
	if !s.machine.NeedsTime() || isOutdated(s.now) {
		t.Error("without events, the next batch has to bring the time")
	}

	s.ok(s.event("gala", 9, dems.Details{}))
	noon := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	s.wantText(fmt.Sprint(s.machine.NeedsTime(), isOutdated(noon.Add(-time.Millisecond)), isOutdated(noon)), "false false true")
	s.wantText(fmt.Sprint(isOutdated(s.now.Add(-5*time.Second)), isOutdated(s.now.Add(-time.Hour))), "false true")

	s.ok(s.event("full", 1, dems.Details{}), s.seats(dems.BookEvent, "ann", "full"), s.seats(dems.JoinWaitlist, "bob", "full"))
	s.change(closingChange(true))
	s.wantText(isOutdated(s.now), "true")
	s.tick(time.Second)
	s.wantText(isOutdated(s.now), "false")
}
