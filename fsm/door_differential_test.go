package fsm

import (
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// TestDoorAgainstModel raises clusters to level 9. Door scanners that were offline send their scans late, with the
// time of the scan. After every step, the test compares the door lists, which are the tickets that such a scanner stores.
func TestDoorAgainstModel(t *testing.T) {
	wanted := []string{
		"list upgrade_required", "list offline_doors_disabled", "list event_not_found", "a listed ticket has a seat",
		"a listed ticket has a type", "a listed ticket is outside", "a listed hash is compared",
		"a scan keeps its time", "a scan's time is clamped", "late checkOut ok", "late checkOut other_check_in",
		"late undoCheckIn ok", "late undoCheckIn other_check_in",
	}

	runComparisons(t, minSeeds(2), wanted, func(t *testing.T, seed uint64) *comparison {
		c, listed := newComparison(t, seed), map[dems.EventKey]version{}
		c.leaveLevel1(cluster.Level8)
		c.drawsOwn = true
		c.drawsOrders = true
		c.drawsPlaces = true
		c.drawsTypes = true
		c.drawsLateScans = true
		c.script = c.allPlans()
		for range 15 {
			c.step()
			c.compareDoorLists(listed)
		}

		c.applyRaise(cluster.Level9)
		c.compareVersions()
		for round := range 100 {
			if round%25 < 2 { // the setting is off for one round in 25
				c.allowOfflineDoors(round%25 == 1)
			}
			c.step()
			c.scanLate()
			c.compareDoorLists(listed)
		}
		c.feedConsumer.compare(c.first.Picture())
		return c
	})
}

// TestOrderedScansAgainstModel sends the scans of a few tickets in no order, before and after the raise to level 11.
func TestOrderedScansAgainstModel(t *testing.T) {
	wanted := []string{
		"a first check-in stays outside", "a return stays outside", "a check-out is overtaken", "a ticket that is inside is admitted",
	}

	runComparisons(t, minSeeds(2), wanted, func(t *testing.T, seed uint64) *comparison {
		c, listed := newComparison(t, seed), map[dems.EventKey]version{}
		c.leaveLevel1(cluster.Level10)
		c.drawsOwn = true
		c.drawsOrders = true
		c.drawsPlaces = true
		c.drawsLateScans = true
		c.script = c.allPlans()
		c.allowOfflineDoors(true)
		for round := range 60 {
			if round == 15 {
				c.applyRaise(cluster.Level11)
				c.closeCustomWhenOver(false) // the events are in 2019
			}
			c.step()
			for range 8 {
				c.scanOutOfOrder()
			}
			c.compareDoorLists(listed)
			if round%20 == 10 {
				c.restore()
			}
		}
		c.feedConsumer.compare(c.first.Picture())
		return c
	})
}

// scanOutOfOrder sends a check-in, a check-out or an undo for one of the first tickets, or ends the day of its event.
func (c *comparison) scanOutOfOrder() {
	c.t.Helper()
	tickets := c.model.all().Tickets
	if len(tickets) == 0 {
		return
	}

	t := anyOf(c, tickets[:min(3, len(tickets))])
	op := anyOf(c, []dems.Op{dems.CheckIn, dems.CheckIn, dems.CheckIn, dems.CheckOut, dems.CheckOut, dems.UndoCheckIn})
	command := dems.Command{Op: op, By: c.managerOf(t.Event), Event: t.Event}
	command.Ticket = t.Number
	at := anyOf(c, []time.Time{c.anyScanTime(), c.now.Add(-dems.ScanTolerance), c.now.Add(-dems.ScanTolerance - time.Millisecond)})
	switch {
	case op == dems.CheckOut && c.oneIn(4):
		command.Ticket, command.All = 0, true
	case op == dems.CheckIn && c.oneIn(2):
		command.ScannedAt = at
	case op != dems.UndoCheckIn && c.model.has(feature.OrderedScans) && !c.oneIn(4):
		command.PassedAt = at
	}

	if op == dems.CheckIn && !command.PassedAt.IsZero() && !t.CheckedIn.IsZero() && !t.Outside {
		c.happened["a ticket that is inside is admitted"]++
	}
	c.propose(c.timed([]dems.Command{command}))
}

func allowingOfflineDoors(allows bool) cluster.Change {
	return cluster.Change{Kind: cluster.PutSettings, Settings: dems.Settings{OfflineDoors: &allows}, KeepsLimit: true}
}

func (c *comparison) allowOfflineDoors(allows bool) {
	c.t.Helper()
	c.model.catalogue.offlineDoors = &allows
	c.model.step(c.model.state.WithSettings(&dems.Settings{MonthlyLimit: c.model.catalogue.limit, OfflineDoors: &allows}))
	c.applyChange(allowingOfflineDoors(allows))
}

// oftenLate gives some commands at the door a time, which is rarely that of the ticket's check-in.
func (c *comparison) oftenLate(command dems.Command) dems.Command {
	isAtDoor := command.Op == dems.CheckIn || command.Op == dems.CheckOut || command.Op == dems.UndoCheckIn
	if isAtDoor && !command.All && c.oneIn(2) {
		command.ScannedAt = c.anyScanTime()
	}
	return command
}

// anyScanTime returns a time near the limits to which scannedAt is clamped: now, and a week ago.
func (c *comparison) anyScanTime() time.Time {
	const week = 7 * 24 * time.Hour
	return c.now.Add(anyOf(c, []time.Duration{
		time.Hour, time.Millisecond, 0, -time.Millisecond, -time.Hour, -week + time.Millisecond, -week, -week - time.Millisecond,
	}))
}

// scanLate sends a late request for a valid ticket. A check-out or an undo mostly specifies the right check-in.
func (c *comparison) scanLate() {
	c.t.Helper()
	tickets := c.model.all().Tickets
	if len(tickets) == 0 {
		return
	}

	t := anyOf(c, tickets)
	command := dems.Command{Op: dems.CheckIn, By: c.managerOf(t.Event), Event: t.Event, ScannedAt: c.anyScanTime()}
	command.Ticket = t.Number
	if !t.CheckedIn.IsZero() && !t.Outside {
		command.Op = anyOf(c, []dems.Op{dems.CheckOut, dems.UndoCheckIn})
		if !c.oneIn(3) {
			command.ScannedAt = t.CheckedIn
		}
	}
	c.propose(c.timed([]dems.Command{command}))
}

func (c *comparison) noteLateScan(fact *cluster.Fact) {
	command, result := &fact.Command, &fact.Result
	staysOutside := command.Op == dems.CheckIn && result.Code == dems.OK && result.Tickets[0].Outside
	switch {
	case staysOutside && result.Again:
		c.happened["a return stays outside"]++
	case staysOutside:
		c.happened["a first check-in stays outside"]++
	case result.Code == dems.OtherCheckIn && command.ScannedAt.IsZero():
		c.happened["a check-out is overtaken"]++
	case command.ScannedAt.IsZero():
	case command.Op != dems.CheckIn:
		c.happened["late "+command.Op.String()+" "+result.Code.String()]++
	case result.Code != dems.OK || result.Again:
	case result.Tickets[0].CheckedIn.Equal(command.ScannedAt):
		c.happened["a scan keeps its time"]++
	default:
		c.happened["a scan's time is clamped"]++
	}
}

// compareDoorLists compares the list of every event that exists or has existed. seen has their previous answers.
func (c *comparison) compareDoorLists(seen map[dems.EventKey]version) {
	c.t.Helper()
	for _, e := range c.model.all().Events {
		if _, isKnown := seen[e.Key]; !isKnown {
			seen[e.Key] = version{}
		}
	}

	for event, before := range seen {
		query := cluster.Query{Kind: cluster.DoorListQuery, Command: dems.Command{Event: event}}
		answer := c.first.Query(&query)
		if frozen := c.second.Freeze([]cluster.Query{query}).Query(&query); !slices.Equal(frozen.Result, answer.Result) {
			c.t.Fatalf("at %d the frozen state of another node has another list of %s", c.index, event)
		}
		isSameVersion := before.result != nil && answer.Version == before.number
		if answer.Version < before.number || isSameVersion && !slices.Equal(answer.Result, before.result) {
			c.t.Fatalf("at %d the list of %s has version %d after %d", c.index, event, answer.Version, before.number)
		}
		seen[event] = version{answer.Version, answer.Result}
		c.compareDoorList(event, answer)
	}
}

func (c *comparison) compareDoorList(event dems.EventKey, answer cluster.Answer) {
	c.t.Helper()
	got, err := cluster.DecodeDoorList(answer.Result)
	if err != nil {
		c.t.Fatal(err)
	}
	c.happened["list "+got.Code.String()]++

	for i := range got.Tickets {
		t := &got.Tickets[i]
		if code, isKnown := c.model.codes[t.Number]; isKnown && code != (dems.TicketCode{}) {
			c.happened["a listed hash is compared"]++
			if t.Hash != code.Hash() {
				c.t.Fatalf("at %d ticket %d is listed with the hash of another code", c.index, t.Number)
			}
		}
		t.Hash = dems.TicketHash{} // the model's list has no hashes

		for what, is := range map[string]bool{"has a seat": t.Place != "", "has a type": t.TicketType != "", "is outside": t.Outside} {
			if is {
				c.happened["a listed ticket "+what]++
			}
		}
	}
	if want, code := c.model.state.DoorList(event); got.Code != code || !slices.Equal(got.Tickets, want) {
		c.t.Fatalf("at %d the list of %s is %s %+v, want %s %+v", c.index, event, got.Code, got.Tickets, code, want)
	}
}
