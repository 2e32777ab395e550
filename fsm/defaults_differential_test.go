package fsm

import (
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// TestSalesDefaultsAgainstModel raises clusters from level 10 to level 11, where removals without a policy are guarded,
// a smaller fixed capacity stays, the end of sales moves with its event, and past events with custom IDs close.
func TestSalesDefaultsAgainstModel(t *testing.T) {
	wanted := []string{
		"a guarded removal ok", "a guarded removal has_bookings", "a capacity stays", "a postponement ok",
		"a postponement closes_cannot_move", "the end of sales moves", "the end of sales moves across a change of the clocks",
		"the end of sales stays with the end",
	}

	runComparisons(t, minSeeds(2), wanted, func(t *testing.T, seed uint64) *comparison {
		c := newComparison(t, seed)
		c.leaveLevel1(cluster.Level10)
		c.drawsOwn = true
		c.drawsOrders = true
		c.drawsPlaces = true
		c.drawsLevel8 = true // so that the model learns of every change of a zone
		c.script = c.allPlans()
		c.applyChange(cluster.Change{Kind: cluster.PutOffsets, Offsets: offsetsOf(t, testZones...)})
		for _, city := range c.first.Cities() {
			c.setRandomZone(city.City)
		}
		for range 15 {
			c.step()
			c.postpone()
		}

		c.applyRaise(cluster.Level11)
		c.compareVersions()
		for round := range 80 {
			if round%20 == 19 {
				c.closeCustomWhenOver(c.oneIn(2))
			}
			c.stepThroughSeasons()
			c.postpone()
			c.removeWithoutPolicy()
		}
		c.feedConsumer.compare(c.first.Picture())
		return c
	})
}

// admitted returns command as a front end sends it at the level of m.
func admitted(m *Machine, command dems.Command) dems.Command {
	if command.OmitsPolicy() && !feature.Has(m.Level(), feature.GuardedRemovals) {
		command.Bookings = dems.Rebook
	}
	return command
}

func (c *comparison) anyPolicy() dems.BookingPolicy {
	policies := []dems.BookingPolicy{dems.Rebook, dems.CancelBookings, dems.Refuse}
	if c.model.has(feature.GuardedRemovals) {
		policies = append(policies, dems.RebookIfSafe)
	}
	return anyOf(c, policies)
}

func (c *comparison) closeCustomWhenOver(closes bool) {
	c.t.Helper()
	settings := dems.Settings{MonthlyLimit: c.model.catalogue.limit, CloseCustomWhenOver: &closes}
	c.model.catalogue.closesCustom = &closes
	c.model.step(c.model.state.WithSettings(&settings))
	c.applyChange(cluster.Change{Kind: cluster.PutSettings, Settings: settings})
}

// proposeOne applies command, and returns its result.
func (c *comparison) proposeOne(command dems.Command) dems.Result {
	c.t.Helper()
	results, _ := cluster.DecodeResults(c.propose(c.timed([]dems.Command{command})).Results) // propose has checked them
	return results[0]
}

// postpone gives an event an end of sales, and then moves it by up to half a year in either direction.
func (c *comparison) postpone() {
	c.t.Helper()
	var s scenario
	at := func() dems.Details {
		date := dems.Date{Year: 19, Month: uint8(4 + c.random.IntN(9)), Day: uint8(1 + c.random.IntN(28))}
		return dems.Details{Date: date, StartTime: anyOf(c, timesOfDay)}
	}

	first := at()
	first.Closes = c.confirmed.Truncate(time.Second).Add(time.Duration(c.random.IntN(200*24)) * time.Hour)
	second := at()
	if c.oneIn(3) { // a run, whose end stays
		first.EndDate = slices.MaxFunc([]dems.Date{first.Date, second.Date, at().Date}, dems.Date.Compare)
	}
	first.EndTime = anyOf(c, timesOfDay)
	before := c.proposeOne(s.event("tour", 5, first, dems.ParamStartTime, dems.ParamEndDate, dems.ParamEndTime, dems.ParamOpens))
	after := c.proposeOne(s.event("tour", 5, second, dems.ParamStartTime))
	if before.Code != dems.OK || !c.model.has(feature.MovingCloses) {
		return
	}

	c.happened["a postponement "+after.Code.String()]++
	if after.Code != dems.OK {
		return
	}
	shift := after.Event.Details.Closes.Sub(first.Closes)
	if shift != 0 {
		c.happened["the end of sales moves"]++
	} else if first.Date != second.Date && first.EndDate != (dems.Date{}) && first.Closes.After(c.confirmed.Add(24*time.Hour)) {
		c.happened["the end of sales stays with the end"]++
	}
	if shift%(24*time.Hour) != 0 && after.Event.Details.StartTime == first.StartTime {
		c.happened["the end of sales moves across a change of the clocks"]++
	}
}

// removeWithoutPolicy sometimes removes an event that has tickets.
func (c *comparison) removeWithoutPolicy() {
	c.t.Helper()
	if tickets := c.model.all().Tickets; len(tickets) > 0 && c.oneIn(3) {
		result := c.proposeOne(c.removal(dems.RemoveEvent, anyOf(c, tickets).Event))
		c.happened["a guarded removal "+result.Code.String()]++
	}
}

// expectMovedCloses completes the fact of a successful addEvent. Its patch must have the end of sales if that has moved,
// because consumers of the change feed apply only the patch.
func (c *comparison) expectMovedCloses(fact *cluster.Fact) {
	event := fact.Result.Event.Body()
	if fact.Result.Count > 0 {
		c.happened["a capacity stays"]++
	}

	before, isKnown := c.closes[event.Key()]
	c.closes[event.Key()] = event.Closes
	hasMoved := isKnown && fact.Result.Outcome == dems.Updated && !event.Closes.Equal(before)
	if hasMoved && !fact.Command.Patch.Changes(dems.ParamCloses) {
		fact.Command.Patch = fact.Command.Patch.WithCloses(event.Closes)
	}
}
