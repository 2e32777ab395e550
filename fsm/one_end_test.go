package fsm

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/ending"
)

// TestOneEndAgainstModel is TestDeskAgainstModel across the raise to level 9. That level changes when overnight and
// multi-day events end (feature.OneEnd; see package ending), so the raise must update their listings and timers. The
// first machine keeps the updated ones, while the second rebuilds them from a snapshot.
func TestOneEndAgainstModel(t *testing.T) {
	wanted := []string{"an end moves", "a last day moves back", "a last day moves on", "tickets are archived", "not over"}

	runComparisons(t, minSeeds(2), wanted, func(t *testing.T, seed uint64) *comparison {
		c, searched := newComparison(t, seed), map[cluster.TicketSearch]version{}
		c.leaveLevel1(cluster.Level8)
		c.drawsOwn = true
		c.drawsOrders = true
		c.drawsLevel8 = true
		c.applyChange(cluster.Change{Kind: cluster.PutOffsets, Offsets: offsetsOf(t, testZones...)})
		for _, city := range c.first.Cities() {
			c.setRandomZone(city.City)
		}

		play := func(rounds int) {
			for range rounds {
				c.stepThroughEnds()
				c.stepThroughSeasons()
				c.putOvernightTimes(3)
				c.compareDays()
				c.compareSearches(searched)
			}
		}
		play(8)
		c.putOvernightTimes(30)
		c.noteMovingEnds()
		c.compareVersions()
		c.compareSearches(searched)

		c.restartSecond()
		c.applyRaise(cluster.Level9)
		c.compareVersions()
		c.compareSearches(searched)
		c.compareDays()
		if err := c.first.CheckInvariants(); err != nil {
			t.Fatal(err)
		}

		c.restartSecond()
		play(25)
		c.feedConsumer.compare(c.first.Picture())
		return c
	})
}

func (c *comparison) restartSecond() {
	c.t.Helper()
	restored, err := Restore(bytes.NewReader(snapshotBytes(c.t, c.first.Snapshot())), c.first.Cities())
	if err != nil {
		c.t.Fatal(err)
	}
	c.setLimits(restored)
	c.second = restored
}

// putOvernightTimes gives events dates and times at which the rules of levels 8 and 9 often differ.
func (c *comparison) putOvernightTimes(count int) {
	c.t.Helper()
	times := []dems.TimeOfDay{0, dems.NewTimeOfDay(0, 0), dems.NewTimeOfDay(0, 0), dems.NewTimeOfDay(3, 0), dems.NewTimeOfDay(22, 0)} // 0 is no time

	var commands []dems.Command
	for range count {
		event := c.event()
		details := dems.Details{Date: event.ID.Date, StartTime: anyOf(c, times), EndTime: anyOf(c, times)}
		if event.ID.IsOwn() {
			details.Date = anyOf(c, days)
		}
		if last := anyOf(c, days); last.Compare(details.Date) >= 0 && !c.oneIn(3) {
			details.EndDate = last
		}

		patch := dems.NewPatch(details, dems.ParamStartTime, dems.ParamEndTime, dems.ParamEndDate, dems.ParamCloses)
		commands = append(commands, dems.Command{Op: dems.AddEvent, By: c.managerOf(event), Event: event, Capacity: 4, Patch: patch})
	}
	c.propose(c.timed(commands))
}

// compareDays compares the listing of each day.
func (c *comparison) compareDays() {
	c.t.Helper()
	for _, day := range days {
		browse := dems.Browse{From: day, Until: day, Limit: dems.MaxPage}
		c.comparePage(browse, c.model.browse(browse, dems.EventView{}))
	}
}

// noteMovingEnds counts the events that a raise to level 9 is about to change.
func (c *comparison) noteMovingEnds() {
	before, after := ending.RuleAt(cluster.Level8), ending.RuleAt(cluster.Level9)
	for _, e := range c.model.all().Events {
		if before.LocalEnd(e.Key.ID, e.Details) != after.LocalEnd(e.Key.ID, e.Details) {
			c.happened["an end moves"]++
		}

		switch after.LastDay(e.Key.ID, e.Details).Compare(before.LastDay(e.Key.ID, e.Details)) {
		case -1:
			c.happened["a last day moves back"]++
		case 1:
			c.happened["a last day moves on"]++
		}
	}
}

// The festival's end time is before its start time. Level 8 takes that to mean the day after its last day. From level 9
// on, it ends at 16:00 on its last day, which is 15:00 UTC. IsOutdated reports whether sales close by then.
func TestRaiseMovesTheClosingOfAFestival(t *testing.T) {
	s := level8Scenario(t, "Europe/London")
	s.ok(s.event("festival", 9, showAt("2031-05-09 18:00 16:00 2031-05-11")))
	s.advanceTo("2031-05-11 14:59")
	end := cluster.Time{AtLeast: s.now.Add(time.Minute), AtMost: s.now.Add(time.Minute)}
	s.wantText(s.machine.IsOutdated(end), "false")

	s.mustChange(raiseToLevel(cluster.Level9))
	s.wantText(s.machine.IsOutdated(end), "true")
	s.ok(s.seats(dems.BookEvent, "ann", "festival"))

	s.tick(time.Minute)
	s.wantCode(dems.SalesClosed, s.seats(dems.BookEvent, "bob", "festival"))
}

func TestRaiseLeavesEarlierPicturesAndSnapshotsAlone(t *testing.T) {
	s := level8Scenario(t, "Europe/London")
	s.ok(s.event("party", 9, showAt("2031-05-09 20:00 00:00 2031-05-10")), s.event("marathon", 9, showAt("2031-05-09 10:00 10:00")))
	picture, snapshot := s.machine.Picture(), s.machine.Snapshot()
	s.mustChange(raiseToLevel(cluster.Level9))

	// At level 8, only the party counts as being on 10 May, because of its end date. At level 9, only the marathon
	// does: it lasts 24 hours, while the party ends as that day begins.
	nextDay := dems.Browse{From: dateOf("2031-05-10"), Limit: 9}
	s.wantText(browsed(t, picture, nextDay)[0].ID.Name, "party")
	s.wantText(s.listed(nextDay), "marathon")
	for _, checked := range []*Snapshot{snapshot, s.machine.Snapshot()} {
		if err := checked.CheckInvariants(noPause); err != nil {
			t.Error(err)
		}
	}

	s.ok(s.removal("party", dems.CancelBookings), s.removal("marathon", dems.CancelBookings))
	s.wantText(s.listed(dems.Browse{From: nextDay.From}), "")
}

// An event is over at noon UTC after its last day. Level 8 ignores that an event with a short ID runs past midnight, so
// this one counts as over while it is still running.
func TestRunningEventIsNotOverFromLevel9(t *testing.T) {
	s := level8Scenario(t, "America/Vancouver")
	s.mustChange(closeWhenOverChange(true))

	id := dems.EventID{City: user(testManager).City, Slot: dems.Evening, Date: dateOf("2031-05-10")}
	onNight := func(command dems.Command) dems.Command {
		command.Event.ID = id
		return command
	}
	s.ok(onNight(s.event("night", 1, showAt("2031-05-10 19:00 09:00"))),
		onNight(s.seats(dems.BookEvent, "ann", "night")), onNight(s.seats(dems.JoinWaitlist, "bob", "night")))

	s.advanceTo("2031-05-11 12:30") // 05:30 in Vancouver
	s.ok(onNight(s.seats(dems.CancelEvent, "ann", "night")))
	preview := onNight(s.removal("night", dems.Archive))
	preview.Op = dems.PreviewRemoval
	over, before := s.query(dems.OK, preview)
	s.wantText(over.Event.Waiting, "1")

	s.mustChange(raiseToLevel(cluster.Level9))
	_, after := s.query(dems.NotOver, preview)
	s.wantText(after > before, "true")

	// The waiting list was paused, and gets the free seat with the next confirmed time.
	s.tick(time.Second)
	s.wantCode(dems.NotOver, onNight(s.removal("night", dems.Archive)))
	event, _ := s.query(dems.OK, dems.Command{Op: dems.GetEvent, By: user(testManager), Event: preview.Event})
	s.wantText(fmt.Sprint(event.Event.Booked, event.Event.Waiting), "1 0") // Bob is booked, and nobody waits

	today := dateOf("2031-05-11")
	s.wantText(len(browsed(t, s.machine.Picture(), dems.Browse{From: today, Until: today, OnSale: true, Limit: 9})), "1")
	s.advanceTo("2031-05-12 12:00")
	s.ok(onNight(s.removal("night", dems.Archive)))
}

// At level 8, an event whose end time is before its start time ends on the day after its end date. London is one hour
// ahead of UTC in May.
func TestEarlierClosings(t *testing.T) {
	s := level8Scenario(t, "Europe/London")
	ownClosing := showAt("2031-05-20 18:00 16:00 2031-05-22")
	ownClosing.Closes = time.Date(2031, 5, 20, 12, 0, 0, 0, time.UTC)
	s.ok(
		s.event("festival", 9, showAt("2031-05-20 18:00 16:00 2031-05-22")),
		s.event("concert", 9, showAt("2031-05-20 19:00 22:00")),
		s.event("closed", 9, showAt("2031-05-10 18:00 16:00 2031-05-12")),
		s.event("own", 9, ownClosing),
	)
	listed := func() (text string) {
		for _, c := range s.machine.EarlierClosings(cluster.Floor, time.Date(2031, 5, 15, 0, 0, 0, 0, time.UTC)) {
			const layout = "02 15:04"
			text += fmt.Sprintf("%s: %s instead of %s;", c.Event.ID.Name, c.After.Format(layout), c.Before.Format(layout))
		}
		return text
	}
	s.wantText(listed(), "festival: 22 15:00 instead of 23 15:00;")

	s.mustChange(closeAtEndChange(false))
	s.wantText(listed(), "")

	// At level 8, a night that ends at 00:00 on its end date lasts through that day, and is over a day later.
	s.ok(s.event("party", 9, showAt("2031-05-20 20:00 00:00 2031-05-21")))
	s.mustChange(closeWhenOverChange(true))
	s.wantText(listed(), "party: 21 12:00 instead of 22 12:00;")

	s.mustChange(raiseToLevel(cluster.Level9))
	s.wantText(listed(), "")
}
