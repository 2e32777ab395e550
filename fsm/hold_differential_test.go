package fsm

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/oracle/model"
	"dems/test/race"
)

// TestLevel2AgainstModel is TestAgainstModel for a cluster that is raised early. It also compares every fact and the
// times that are due with the model, rebuilds the state from the facts, and trims the history. Each seed runs one
// cluster. Of every four, one stays at level 2, one skips it, and two go on to level 3 halfway.
func TestLevel2AgainstModel(t *testing.T) {
	for seed := range max(1, *modelSeeds/race.Slowdown) {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			t.Parallel()
			c := newComparison(t, seed)
			for range 20 * (1 - seed%2) { // even seeds have bookings from level 1
				c.step()
			}

			c.leaveLevel1([]cluster.Level{cluster.Level2, cluster.Level2, cluster.Level2, cluster.Level3}[seed%4])
			c.script = c.exceedHoldLimit()
			for c.operations < 3000 {
				c.step()
			}

			if seed%2 == 0 {
				c.applyRaise(cluster.Level3)
			}
			for c.operations < 6000 {
				c.step()
			}
			if seed < completeSeeds {
				c.checkLevel2Coverage()
			}
		})
	}
}

const (
	comparedWaiting = 5    // length of a full waiting list
	comparedSegment = 3000 // bytes at which a segment is sealed
)

// setLimits gives m the same small limits as the model, so that the random commands reach them.
func (c *comparison) setLimits(m *Machine) {
	m.limits.keys = comparedKeys
	m.limits.waiting = comparedWaiting
	m.limits.segmentBytes = comparedSegment
}

// checkLevel2Coverage fails if the random commands have missed an error, an operation or an effect of level 2. An effect is
// written as its outcome and its reason.
func (c *comparison) checkLevel2Coverage() {
	for code := dems.PreconditionFailed; code <= dems.NotWaiting; code++ {
		if c.codes[code] == 0 {
			c.t.Errorf("%s never happened", code)
		}
	}
	for _, op := range dems.Ops() {
		if !c.succeeded[op] && op.Describe().Level <= 2 {
			c.t.Errorf("%s is never compared with the model: draw it in operation or compareQueries", op)
		}
	}

	for _, what := range []string{
		"booked waitlist", "held waitlist", "released expired", "left monthly_limit", "left sales_closed",
		"released event_removed", "left event_removed", "expireHold", "closeSales", "sealed", "trimmed",
	} {
		if c.happened[what] == 0 {
			c.t.Errorf("%q never happened, but %v", what, c.happened)
		}
	}
}

// applyRaise raises the machines and the model to level. Settings that the level introduces start as false.
func (c *comparison) applyRaise(level cluster.Level) {
	raise := raiseToLevel(level)
	c.apply(&cluster.Entry{Kind: cluster.ChangeEntry, Change: raise})
	if c.first.Level() != level {
		c.t.Fatalf("the level is %d after a raise to %d", c.first.Level(), level)
	}
	c.model.step(c.model.state.Raised(uint8(level)))
	if c.model.has(feature.Seasons) && c.model.catalogue.closes == nil {
		c.model.catalogue.closes = new(false)
	}
	if c.model.has(feature.ShowEnds) && c.model.catalogue.closesAtEnd == nil {
		c.model.catalogue.closesAtEnd = new(false)
	}
	if c.model.has(feature.OfflineDoors) && c.model.catalogue.offlineDoors == nil {
		c.model.catalogue.offlineDoors = new(false)
	}
	if c.model.has(feature.CustomClosing) && c.model.catalogue.closesCustom == nil {
		c.model.catalogue.closesCustom = new(true)
	}
}

// leaveLevel1 applies the first raise, and starts to check the history, which begins there.
func (c *comparison) leaveLevel1(level cluster.Level) {
	c.applyRaise(level)
	c.confirmed, c.happened = testTime, map[string]int{}
	c.closes = map[dems.EventKey]time.Time{}
	c.feedConsumer, c.historyModel = newFeedConsumer(c.t, c.first.Picture()), newHistoryModel(c.t, c.first)
	c.compareExport()
}

// stamp lets time pass, and returns it as a leader would. It is sometimes a little behind the last.
func (c *comparison) stamp() cluster.Time {
	c.confirmed = c.confirmed.Add(time.Duration(c.random.IntN(6)-1) * 250 * time.Millisecond) // -250 ms to 1 s
	stamp := cluster.Time{AtLeast: c.confirmed, AtMost: c.confirmed.Add(c.secondsBetween(0, 2) / 4)}
	c.model.stamp(stamp.AtLeast, stamp.AtMost)
	return stamp
}

// stampOf returns the stamp that a leader gives a batch, which may be none.
func (c *comparison) stampOf(batch *cluster.Batch) cluster.Time {
	if !c.model.has(feature.BoxOffice) || batch.Level() == cluster.Level1 && !c.first.NeedsTime() {
		return cluster.Time{}
	}
	return c.stamp()
}

// expectFact notes the fact that the model expects of a command.
func (c *comparison) expectFact(position int, command *dems.Command, result dems.Result) {
	if c.model.has(feature.BoxOffice) && command.Op.Mutates() && !result.Replayed && isUser(command.By, c.first.Cities()) {
		sent := cluster.Append(nil, command, cluster.CommandFields) // without what the operation does not take
		fact := cluster.Fact{ID: dems.Position{Index: c.index, Offset: uint32(position)}, Result: result}
		fact.Command, _ = cluster.Decode(sent, "command", cluster.CommandFields)
		fact.Command.Code, fact.Result.Order = dems.TicketCode{}, nil // facts never contain ticket codes
		fact.Result.Tickets = slices.Clone(result.Tickets)
		for i := range fact.Result.Tickets {
			fact.Result.Tickets[i].Code = dems.TicketCode{}
		}
		if command.Plan != nil && result.Code != dems.OK {
			fact.Command.Plan.Rows, fact.Command.Plan.Drawing = nil, nil // the history doesn't keep a rejected plan
		}
		if result.Code == dems.OK && command.OmitsPolicy() {
			fact.Command.Bookings = dems.Rebook
		}
		if result.Code == dems.OK && command.Op == dems.AddEvent {
			c.expectMovedCloses(&fact)
		}
		fact.Captioned = c.model.has(feature.Catalogue) && command.Op == dems.RemoveEvent && result.Code == dems.OK
		c.expect(fact)
		if result.Order != nil {
			for i, item := range result.Order.Items {
				c.facts[len(c.facts)-1].Orders[0].Items[i].FormerPlaces = item.FormerPlaces
			}
		}
	}
	c.model.endStep()
}

// expect notes a fact with the consequences of the model's last step.
func (c *comparison) expect(fact cluster.Fact) {
	c.model.complete(&fact)
	c.facts = append(c.facts, fact)
}

// compareFacts compares the facts of an entry with those that the model expects, and follows them.
func (c *comparison) compareFacts(applied Applied) {
	c.t.Helper()
	got := factsOf(c.t, applied.Facts)
	for i := range min(len(got), len(c.facts)) {
		if !reflect.DeepEqual(got[i], c.facts[i]) {
			c.t.Fatalf("at %d the fact of %+v differs from the model's (-):\n%s",
				c.index, got[i].Command, difference(c.facts[i], got[i]))
		}
	}
	if len(got) != len(c.facts) {
		c.t.Fatalf("at %d the facts are\n%+v\nand by the model\n%+v", c.index, got, c.facts)
	}

	c.facts = nil
	if !c.model.has(feature.BoxOffice) {
		return
	}

	c.feedConsumer.setTime(c.model.AtLeast, c.model.catalogue.answer().Settings, c.model.state.Level())
	for i := range got {
		c.noteSeasonCoverage(&got[i])
		c.noteOverLimit(&got[i])
		c.noteLateScan(&got[i])
		c.feedConsumer.follow(&got[i])
		c.noteCoverage(&got[i])
		if c.drawsOrders {
			c.noteOrderCoverage(&got[i])
		}
		if c.drawsPlaces {
			c.notePlaceCoverage(&got[i])
		}
		c.happened[got[i].Op()]++
		for _, effect := range got[i].Effects {
			c.happened[effect.Outcome.String()+" "+effect.Reason.String()]++
		}
	}
	c.happened["sealed"] += len(applied.Sealed)
	c.compareExport()
	c.historyModel.add(applied)
}

// compareExport compares the export with the model's, and checks its seats and orders.
func (c *comparison) compareExport() {
	c.t.Helper()
	got, want := slices.Collect(c.first.Picture().Export(allCities)), c.model.export()
	same := func(a, b dems.ExportLine) bool { return a == b || reflect.DeepEqual(a, b) }
	if !slices.EqualFunc(got, want, same) {
		c.t.Fatalf("at %d the export differs from the model's (-):\n%s", c.index, difference(want, got))
	}

	c.exported = got
	c.auditSeats()
	c.auditOrders()
}

// passTime applies a TimeEntry, not always at once when something is due, and sometimes when nothing is.
func (c *comparison) passTime() {
	c.t.Helper()
	want, wanted := c.model.nextDue()
	for _, m := range []*Machine{c.first, c.second} {
		if got, due := m.NextDue(); due != wanted || !got.Equal(want) || due && !m.NeedsTime() {
			c.t.Fatalf("at %d the next is due at %v, and by the model at %v", c.index, got, want)
		}
	}
	if c.random.IntN(3) == 0 {
		return
	}

	applied := c.apply(&cluster.Entry{Kind: cluster.TimeEntry, Time: c.stamp()})
	c.expectOpenings()
	m := c.model
	for ends := m.ends(); len(ends) > 0 && !ends[0].Expires.After(m.AtLeast); ends = m.ends() {
		if end := ends[0]; end.Customer == (dems.UserID{}) {
			c.expectTimed(m.state.CloseSales(end.Event), dems.CloseSales, end.Customer, end.Event)
		} else {
			c.expectTimed(m.state.Expire(end), dems.ExpireHold, end.Customer, end.Event)
		}
	}
	c.compareFacts(applied)
}

// expectTimed takes the model to the state after a timed change, and notes its fact.
func (c *comparison) expectTimed(next model.State, timed dems.Timed, customer dems.UserID, event dems.EventKey) {
	c.model.step(next)
	c.expect(cluster.Fact{
		ID: dems.Position{Index: c.index, Offset: uint32(len(c.facts))}, Timed: timed,
		Command: dems.Command{Time: c.model.AtLeast, Customer: customer, Event: event},
		Result:  dems.Result{Sequence: c.index},
	})
	c.model.endStep()
}

// expectOpenings makes the model serve the waiting lists of the events whose sales have opened with the entry's time
// stamp.
func (c *comparison) expectOpenings() {
	if !c.model.has(feature.Tickets) {
		return
	}

	for _, e := range c.model.all().Events {
		if next := c.model.state.Serve(e.Key, c.model.AtLeast); len(c.model.Effects) > 0 {
			c.expectTimed(next, dems.OpenSales, dems.UserID{}, e.Key)
		}
	}
}

// trim sometimes trims the history.
func (c *comparison) trim() {
	if c.random.IntN(40) != 0 {
		return
	}

	before := c.now.Add(c.secondsBetween(-7200, 600)) // from two hours ago to ten minutes ahead
	applied := c.apply(&cluster.Entry{Kind: cluster.ChangeEntry, Change: trimOf(before)})
	c.happened["trimmed"] += len(applied.Incidents)
	c.historyModel.trim(before)
}

// compareWaitlist reads the waiting list of an event in pages.
func (c *comparison) compareWaitlist() {
	c.t.Helper()
	query := dems.Command{Op: dems.ListWaitlist, Event: c.event(), Limit: comparedWaiting}
	limit := 1 + c.random.IntN(3)
	query.By = c.managerOf(query.Event)
	want, got := c.model.execute(query), dems.Result{}
	c.answered(query.Op, want.Code)

	query.Limit = limit
	for {
		answer := c.first.Query(&cluster.Query{Kind: cluster.OperationQuery, Command: query})
		results, err := cluster.DecodeResults(answer.Result)
		if err != nil || len(results[0].Waits) > query.Limit {
			c.t.Fatalf("a page of at most %d is %+v, %v", query.Limit, results, err)
		}

		got.Code = results[0].Code
		got.Event = results[0].Event
		got.Waits = append(got.Waits, results[0].Waits...)
		query.After = results[0].Next
		if query.After == 0 {
			break
		}
	}
	if !reflect.DeepEqual(got, want) {
		c.t.Fatalf("at %d %s has the list %+v and by the model %+v", c.index, query.Event, got, want)
	}
}

// compareVersions repeats the reads in c.watched, after adding some if there are few. If an answer has changed since
// the previous call, its version must be above the log index of that call.
func (c *comparison) compareVersions() {
	c.t.Helper()
	if len(c.watched) < 24 { // each one is asked after every batch, so keep them few
		event := c.popularEvent()
		if c.drawsOwn {
			event = c.event()
			c.watched[c.removal(dems.PreviewRemoval, event)] = version{}
			for _, visitor := range visitors {
				c.watched[dems.Command{Op: dems.GetBookingSchedule, By: visitor, Customer: visitor}] = version{}
			}
		}

		by := dems.UserID{City: event.ID.City, Role: dems.Manager}
		for _, query := range []dems.Command{
			{Op: dems.GetBookingSchedule, By: by, Customer: c.customer()},
			{Op: dems.PreviewRemoval, By: by, Event: event, Bookings: dems.Rebook},
			{Op: dems.ListWaitlist, By: by, Event: event, Limit: 2}, {Op: dems.GetEvent, By: by, Event: event},
		} {
			c.watched[query] = version{}
		}
	}

	for query, before := range maps.Clone(c.watched) {
		answer := c.first.Query(&cluster.Query{Kind: cluster.OperationQuery, Command: query})
		changed := before.result != nil && !bytes.Equal(answer.Result, before.result)
		if answer.Version < before.number || changed && answer.Version <= c.looked {
			c.t.Fatalf("at %d %+v has version %d; at %d it had %d",
				c.index, query, answer.Version, c.looked, before.number)
		}
		c.watched[query] = version{answer.Version, answer.Result}
	}
	c.looked = c.index
}

func factsOf(t testing.TB, data []byte) (facts []cluster.Fact) {
	t.Helper()
	for fact, err := range cluster.Facts(data) {
		if err != nil {
			t.Fatal(err)
		}
		facts = append(facts, *fact)
	}
	return slices.Clip(facts)
}
