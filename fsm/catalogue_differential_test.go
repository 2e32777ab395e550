package fsm

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"dems"
	"dems/cluster"
	"dems/internal/oracle/model"
	"dems/test/race"
)

// TestCatalogueAgainstModel is TestLevel2AgainstModel with custom IDs for users and events, and custom event types.
// Dates, zones and the monthly limit change, and a client pages through events. Each seed runs one cluster. Of every
// four, two come from level 2 and one from level 1 with their bookings, and one begins at level 3.
func TestCatalogueAgainstModel(t *testing.T) {
	for seed := range max(1, *modelSeeds/race.Slowdown) {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			t.Parallel()
			c := newComparison(t, seed)
			if seed%4 != 3 {
				c.steps(20)
			}

			if seed%2 == 0 {
				c.leaveLevel1(cluster.Level2)
				c.steps(30)
				c.checkLevel3IsRejected()
				c.applyRaise(cluster.Level3)
			} else {
				c.leaveLevel1(cluster.Level3)
			}

			c.drawsOwn = true
			clear(c.watched)
			for c.operations < 6000 {
				c.step()
			}

			// This comes last, because no type can be added afterwards.
			c.script = c.manyTypes()
			c.steps(3)
			if seed < completeSeeds {
				c.checkLevel3Coverage()
			}
		})
	}
}

func (c *comparison) steps(count int) {
	for range count {
		c.step()
	}
}

// checkLevel3Coverage fails if the random commands have missed an error, an operation or a situation of level 3.
func (c *comparison) checkLevel3Coverage() {
	for _, code := range []dems.Code{dems.InvalidEventType, dems.MalformedRequest, dems.SameEvent, dems.TooManyTypes} {
		if c.codes[code] == 0 {
			c.t.Errorf("%s never happened", code)
		}
	}
	for _, op := range dems.Ops() {
		if !c.succeeded[op] && !slices.Contains(orderOps, op) && op.Describe().Level <= 3 {
			c.t.Errorf("%s is never compared with the model: draw it in operation or compareQueries", op)
		}
	}

	for _, what := range []string{
		"a change lists the customers with seats", "seats change their month", "rebooked by title", "rebooked to a target",
		"cancelled despite a target", "a visitor is forgotten", "seats beyond the limit", "a page follows a moved event",
		"a listed event began before the range",
	} {
		if c.happened[what] == 0 {
			c.t.Errorf("%q never happened, but %v", what, c.happened)
		}
	}
}

// noteCoverage counts the situations of level 3 that a fact shows.
func (c *comparison) noteCoverage(fact *cluster.Fact) {
	note := func(what string, happened bool) {
		if happened {
			c.happened[what]++
		}
	}

	command, event := &fact.Command, fact.Result.Event
	if len(fact.Holders) > 0 {
		note("a change lists the customers with seats", true)
		note("seats change their month", command.Event.ID.IsOwn() && fact.Before.Date.Month != event.Details.Date.Month)
	}

	hasTarget := command.To != dems.EventKey{}
	for _, affected := range fact.Result.Affected {
		isMoved := affected.Outcome == dems.Rebooked
		note("rebooked by title", isMoved && !hasTarget && command.Event.ID.IsOwn())
		note("rebooked to a target", isMoved && hasTarget)
		note("cancelled despite a target", !isMoved && hasTarget)
	}

	isVisitor := slices.Contains(visitors, command.Customer)
	note("a visitor is forgotten", isVisitor && fact.Result.Outcome == dems.Cancelled)
}

// checkLevel3IsRejected shows that a cluster at level 2 refuses all of level 3, and keeps no trace of it.
func (c *comparison) checkLevel3IsRejected() {
	c.t.Helper()
	c.batch++
	batch := cluster.Batch{Session: testSession, Number: c.batch, Commands: c.level3Commands()}
	applied := c.apply(&cluster.Entry{Kind: cluster.BatchEntry, Batch: batch, Time: c.stamp()})
	c.compareFacts(applied)

	results, err := cluster.DecodeResults(applied.Results)
	want := slices.Repeat([]dems.Result{{Code: dems.UpgradeRequired, Sequence: c.index}}, len(batch.Commands))
	if err != nil || !reflect.DeepEqual(results, want) {
		c.t.Fatalf("at level 2 the results are %+v, %v", results, err)
	}
}

// changeCatalogue sometimes has an operator change the monthly limit or a zone.
func (c *comparison) changeCatalogue() {
	c.t.Helper()
	change := cluster.Change{By: "alice", Time: c.model.now}
	switch roll := c.random.IntN(60); {
	case roll < 4:
		change.Kind, change.Settings.MonthlyLimit = cluster.PutSettings, anyOf(c, monthlyLimits)
		c.model.catalogue.limit = change.Settings.MonthlyLimit
		c.model.step(c.model.state.WithSettings(&change.Settings))
	case roll < 5 && !c.drawsLevel8: // at level 8, setRandomZone changes the zones, because the model needs them too
		change.Kind = cluster.PutZone
		change.City.City = c.city()
		change.Zone = c.anyWord("UTC", "America/Vancouver")
		c.model.catalogue.zones[change.City.City.String()] = change.Zone
	default:
		return
	}

	applied := c.apply(&cluster.Entry{Kind: cluster.ChangeEntry, Change: change})
	if applied.Refused != "" {
		c.t.Fatalf("at %d %+v is refused: %s", c.index, change, applied.Refused)
	}
	c.feedConsumer.setLimit(c.model.catalogue.limit)
	c.compareFacts(applied) // there are none, so no seat is taken away
	if err := c.first.CheckInvariants(); err != nil {
		c.t.Fatal(err)
	}

	for _, ticket := range c.model.all().Tickets {
		if c.model.state.ExceedsLimit(ticket.Customer, ticket.Event) {
			c.happened["seats beyond the limit"]++
			break
		}
	}
}

// compareCatalogue compares the types, the zones and the settings, and checks their version.
func (c *comparison) compareCatalogue() {
	c.t.Helper()
	modelled := c.model.catalogue.answer()
	want := cluster.AppendCatalogue(nil, &modelled)

	answer := c.first.Query(&cluster.Query{Kind: cluster.CatalogueQuery})
	other := c.second.Query(&cluster.Query{Kind: cluster.CatalogueQuery})
	if !bytes.Equal(answer.Result, want) || !reflect.DeepEqual(answer, other) {
		c.t.Fatalf("at %d the catalogue is %q and %q, and by the model %q", c.index, answer.Result, other.Result, want)
	}

	before := c.catalogue
	hasChanged := before.result != nil && !bytes.Equal(answer.Result, before.result)
	if answer.Version < before.number || hasChanged && answer.Version == before.number {
		c.t.Fatalf("at %d the catalogue has version %d after %d", c.index, answer.Version, before.number)
	}
	c.catalogue = version{answer.Version, answer.Result}
}

// reader is a client that reads one page of events in each step, while events are rescheduled and removed.
type reader struct {
	browse dems.Browse
	last   dems.EventView // of the page before, as it was then
}

// turnPage compares the reader's next page with the model. The cursor is converted to text and back, as it is for a
// client.
func (c *comparison) turnPage() {
	c.t.Helper()
	r := &c.reader
	if r.browse.After == (dems.EventKey{}) {
		*r = reader{browse: c.anyBrowse()}
	}
	if c.model.exists(r.last.Key) && model.Compare(c.model.event(r.last.Key), r.last) != 0 {
		c.happened["a page follows a moved event"]++
	}

	page := dems.Result{Events: c.model.browse(r.browse, r.last)}
	c.comparePage(r.browse, page.Events)
	for _, view := range page.Events {
		if firstDay(view) < r.browse.From.String() {
			c.happened["a listed event began before the range"]++
		}
	}

	next := page.PageBody(r.browse.Limit).Next
	r.browse.After = dems.EventKey{}
	if next == (dems.EventKey{}) {
		return
	}

	r.last = page.Events[r.browse.Limit-1]
	if err := r.browse.After.UnmarshalText([]byte(next.String())); err != nil {
		c.t.Fatalf("the cursor %s cannot be read: %v", next, err)
	}
}
