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
		"tickets are archived", "used tickets are archived", "a booked order outlasts an archived event", "a held order outlasts an archived event",
		"an archive ends a hold", "an archive ends a wait", "not over", "used tickets are affected", "a waiting list pauses",
		"a setting resumes a waiting list", "a corrected clock resumes a waiting list", "a new date resumes a waiting list",
	}

	runComparisons(t, minSeeds(3), wanted, func(t *testing.T, seed uint64) *comparison {
		c := newComparison(t, seed)
		c.leaveLevel1(cluster.Level6)
		c.drawsOwn = true
		c.drawsOrders = true
		c.drawsPlaces = true
		c.script = c.allPlans()
		c.steps(30)
		c.compareQuery(c.archival(dems.PreviewRemoval))
		c.applyRaise(cluster.Level7)
		c.compareVersions()

		for round := range 120 {
			c.stepThroughSeasons()
			if round%8 == 0 {
				c.pauseAndResumeWaitlist(round / 8)
			}
		}
		c.feedConsumer.compare(c.first.Picture())
		return c
	})
}

// noonAfter returns noon UTC on the next day. By then, day has passed in every time zone, so its events count as over.
func noonAfter(day dems.Date) time.Time {
	return time.Date(2000+int(day.Year), time.Month(day.Month), int(day.Day)+1, 12, 0, 0, 0, time.UTC)
}

// stepThroughSeasons is step, but also moves the time, switches closeWhenOver and archives events at random.
func (c *comparison) stepThroughSeasons() {
	c.t.Helper()
	if c.oneIn(8) { // a few stamps later, the events of that day are over
		c.confirmed = noonAfter(anyOf(c, days)).Add(-c.secondsBetween(0, 3))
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
	change := closeWhenOverChange(closes)
	c.model.catalogue.closes = &closes
	c.model.step(c.model.state.WithSettings(&dems.Settings{MonthlyLimit: c.model.catalogue.limit, CloseWhenOver: &closes}))

	c.compareFacts(c.apply(&cluster.Entry{Kind: cluster.ChangeEntry, Change: change}))
	c.compareCatalogue()
	if err := c.first.CheckInvariants(); err != nil {
		c.t.Fatal(err)
	}
}

func closeWhenOverChange(closes bool) cluster.Change {
	return cluster.Change{Kind: cluster.PutSettings, Settings: dems.Settings{CloseWhenOver: &closes}, KeepsLimit: true}
}

// mayPauseWaitlist reports whether the list of an event may stay unserved because the event is over, or has ended.
func (c *comparison) mayPauseWaitlist(event dems.EventKey) bool {
	id := event.ID
	details := c.model.event(event).Details
	rule := ending.RuleAt(c.model.state.Level())
	mayHaveEnded := c.drawsLevel8 && rule.LocalEnd(id, details).Sub(c.model.AtLeast) <= 14*time.Hour // no zone is ahead of UTC+14
	return mayHaveEnded || c.model.has(feature.Seasons) && rule.IsOver(id, details, c.model.AtLeast)
}

// pauseAndResumeWaitlist covers a case that random commands seldom reach. It frees a seat at an event that is over, whose waiting
// list is therefore paused. Depending on round, it then resumes the list in one of three ways, or archives the event.
func (c *comparison) pauseAndResumeWaitlist(round int) {
	c.t.Helper()
	var s scenario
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
		c.t.Fatalf("at %d the list is not paused: %+v", c.index, view)
	}
	c.happened["a waiting list pauses"]++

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
		do(s.event(name, omitCapacity, dems.Details{Date: days[3]})) // postponed by three weeks
	default:
		do(s.by(testManager, s.seats(dems.HoldSeat, "late", name)), s.removal(name, dems.Archive))
		return
	}

	if waiting() != 0 || c.model.event(event).Available() != 0 {
		c.t.Fatalf("at %d %s does not resume the list", c.index, how)
	}
	c.happened[how+" resumes a waiting list"]++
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
		note("a booked order outlasts an archived event", state == dems.Booked)
		note("a held order outlasts an archived event", state == dems.Held)
	}
	for _, effect := range result.Released {
		note("an archive ends a hold", effect.Outcome == dems.Released)
		note("an archive ends a wait", effect.Outcome == dems.Left)
	}
}

// lastYear is a day whose events are over at testTime.
var lastYear = dems.Date{Year: 25, Month: 5, Day: 10}

func level7Scenario(t testing.TB) scenario {
	s := level3Scenario(t)
	s.change(raiseToLevel(cluster.Level7))
	return s
}

func TestArchivedTicketsNeverAdmitAgain(t *testing.T) {
	s := level7Scenario(t)
	s.ok(s.event("gala", 9, dems.Details{Date: lastYear}), s.bookOrder("ann/o1", "gala*2"))
	used, unused := s.ticketCode("ann", 1), s.ticketCode("ann", 2)
	s.ok(s.scan("gala", used), s.removal("gala", dems.Archive))
	if customers, orders := s.machine.customers.Len(), s.machine.orders.Len(); customers+orders != 0 {
		t.Errorf("%d customers and %d orders are left", customers, orders)
	}

	s.ok(s.event("gala", 9, dems.Details{}))
	s.wantText(s.ok(s.bookOrder("ann/o1", "gala*1")).Order.Items[0].Tickets[0].Number, "3") // 1 and 2 are not reused
	s.wantCode(dems.UnknownTicket, s.scan("gala", used))
	s.wantCode(dems.UnknownTicket, s.scan("gala", unused))
	s.wantCode(dems.NotOver, s.removal("gala", dems.Archive))
}

// A manager saves the guest list, and passes its version when archiving the event. That must fail if the list has
// changed since.
func TestGuestListVersion(t *testing.T) {
	s := level7Scenario(t)
	s.ok(s.event("gala", 9, dems.Details{Date: lastYear}), s.event("other", 9, dems.Details{}), s.bookOrder("ann/o1", "gala*2"))
	list := dems.Command{Op: dems.ListBookings, By: user(testManager), Event: s.item("gala").Event, Limit: 9}
	archive := s.removal("gala", dems.Archive)

	for _, late := range []dems.Command{
		s.bookOrder("bob/o1", "gala*1"), s.scan("gala", s.ticketCode("ann", 1)), s.ticket(dems.ReplaceTicket, testShop, 2),
	} {
		saved, _ := s.query(dems.OK, list)
		archive.Version = saved.Version
		s.ok(late)
		s.wantCode(dems.PreconditionFailed, archive)
	}

	// A list that is read between two sales of one batch has no version, because both sales have the same index.
	s.wantText(s.do(s.bookOrder("cy/o1", "gala*1"), list, s.bookOrder("di/o1", "gala*1"))[1].Version, "0")

	archive.Version = s.ok(list).Version
	s.ok(s.bookOrder("bob/o2", "other*1"))
	s.wantText(s.ok(archive).Archived.Tickets, "5") // two of Ann, and one each of Bob, Cy and Di
}

// Even without writes, the state has to learn which events are over. IsOutdated tells the leader when to add an entry
// with the time for that purpose.
func TestIdleClustersKeepTheirDay(t *testing.T) {
	s := level7Scenario(t)
	isOutdated := func(at time.Time) bool { return s.machine.IsOutdated(cluster.Time{AtLeast: at, AtMost: at}) }
	if !s.machine.NeedsTime() || isOutdated(s.now) {
		t.Error("without events, the next batch has to bring the time")
	}

	s.ok(s.event("gala", 9, dems.Details{}))
	noon := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	s.wantText(s.machine.NeedsTime(), "false")
	s.wantText(isOutdated(noon.Add(-time.Millisecond)), "false")
	s.wantText(isOutdated(noon), "true")                       // the first noon after testTime, when yesterday's events are over
	s.wantText(isOutdated(s.now.Add(-5*time.Second)), "false") // clocks may differ that much
	s.wantText(isOutdated(s.now.Add(-time.Hour)), "true")      // the clocks were set back

	// After the setting changes, a waiting list needs one entry with the time.
	s.ok(s.event("full", 1, dems.Details{}), s.seats(dems.BookEvent, "ann", "full"), s.seats(dems.JoinWaitlist, "bob", "full"))
	s.change(closeWhenOverChange(true))
	s.wantText(isOutdated(s.now), "true")
	s.tick(time.Second)
	s.wantText(isOutdated(s.now), "false")
}

func TestRaiseListsThePastEventsThatItCloses(t *testing.T) {
	s := level3Scenario(t)
	s.mustChange(raiseToLevel(cluster.Level10))
	past := dems.Date{Year: 18, Month: 5, Day: 10}
	s.ok(s.event("past", 1, dems.Details{Date: past}), s.event("future", 1, dems.Details{}))
	s.ok(s.event("closed", 1, dems.Details{Date: past, Closes: s.now.Add(-time.Hour)}))

	want := []dems.EventKey{s.item("past").Event}
	if got := s.machine.ClosedAsOver(cluster.Level11, s.now); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
