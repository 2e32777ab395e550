package fsm

import (
	"bytes"
	"flag"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/test/testscale"
)

var modelSeeds = flag.Uint64("order-seeds", testscale.Of[uint64](1, 12),
	"how many seeds each test against a model runs, such as 400")

// completeSeeds is how many seeds must each reach every situation, in the tests that check coverage per seed. Higher
// seeds are exempt, because among hundreds, some miss a rare situation.
const completeSeeds = 4

// TestOrdersAgainstModel is TestCatalogueAgainstModel with parties, categories, orders, tickets, shops and doors. Each
// seed runs one cluster. Of every four, two come from level 2 with their holds and waits, one from level 1, and one
// begins at level 3. Each is restored from a backup twice.
func TestOrdersAgainstModel(t *testing.T) {
	runComparisons(t, minSeeds(1), orderSituations(), func(t *testing.T, seed uint64) *comparison {
		c := newComparison(t, seed)
		c.reachOrders(seed)

		c.script = c.exceedHeldOrderLimit()
		c.steps(120)
		for range 2 {
			c.restore()
			c.steps(120)
		}

		c.feedConsumer.compare(c.first.Picture())
		return c
	})
}

// reachOrders takes the cluster to level 3 in one of three ways.
func (c *comparison) reachOrders(seed uint64) {
	if seed%4 != 3 {
		c.steps(20)
	}

	if seed%2 == 0 {
		c.leaveLevel1(cluster.Level2)
		c.steps(30)
		c.applyRaise(cluster.Level3)
	} else {
		c.leaveLevel1(cluster.Level3)
	}

	c.compareVersions()
	c.drawsOwn, c.drawsOrders = true, true
	clear(c.watched)
}

// restore starts a new cluster from a backup of the state, while the old one continues to sell. The new one executes a
// batch before its raise gives it a key for ticket codes.
func (c *comparison) restore() {
	c.t.Helper()
	c.sellInFormerCluster()

	c.apply(&cluster.Entry{Kind: cluster.RestoreEntry, Backup: c.first.BackupID()})
	c.registerFrontEnd()
	c.awaitsKey = true
	c.propose([]dems.Command{c.command(), c.command(), c.command(), c.command()})

	// Each restored cluster gets a new ID and secret. strayCodes grows with every restore, so its length is unique.
	raise := raiseToLevel(c.first.Level())
	raise.Cluster[1], raise.Secret[0] = byte(len(c.strayCodes)), byte(c.random.Uint32())
	if applied := c.apply(&cluster.Entry{Kind: cluster.ChangeEntry, Change: raise}); applied.Refused != "" {
		c.t.Fatalf("the raise of the restored cluster is refused: %s", applied.Refused)
	}
	c.awaitsKey = false

	// The model cannot foresee how many ticket numbers are skipped, so it learns the amount.
	if c.model.has(feature.SkippedNumbers) {
		if skipped := c.first.lastBooking - c.model.LastTicket; skipped < 1_000_000 || skipped > 100_000_000 { // see minSkippedNumbers
			c.t.Fatalf("the restored cluster skips %d ticket numbers", skipped)
		}
		c.model.LastTicket = c.first.lastBooking
	}
	c.compareVersions()
}

// sellInFormerCluster books tickets in a copy of the machine, and notes their codes.
func (c *comparison) sellInFormerCluster() {
	c.t.Helper()
	former, err := Restore(bytes.NewReader(snapshotBytes(c.t, c.first.Snapshot())), c.first.Cities())
	if err != nil {
		c.t.Fatal(err)
	}

	customer, items := user("TORC:late"), []dems.Item{{Event: key("seminar", "TORM020821"), Seats: 30}}
	batch := cluster.Batch{Session: testSession, Number: c.batch + 1, Commands: c.timed([]dems.Command{
		putEvent("seminar/TORM020821", 30, dems.Details{SeatsPerCustomer: 30}),
		{Op: dems.PutOrder, By: customer, Customer: customer, Party: dems.Party{OrderID: "late"}, Items: &items},
	})}
	stamp := cluster.Time{AtLeast: c.confirmed, AtMost: c.confirmed}
	entry := cluster.Entry{Kind: cluster.BatchEntry, Batch: batch, Time: stamp}

	applied, err := former.Apply(c.index+1, cluster.AppendEntry(nil, &entry))
	if err != nil {
		c.t.Fatal(err)
	}

	results, err := cluster.DecodeResults(applied.Results)
	if err != nil || results[1].Code != dems.OK {
		c.t.Fatalf("the former cluster answers %+v, %v", results, err)
	}
	for _, ticket := range results[1].Order.Items[0].Tickets {
		c.strayCodes = append(c.strayCodes, ticket.Code)
	}
}

// watchOrders compares a read of an order with the model, and adds reads to those that compareVersions repeats. It
// keeps about 40 of them, and sometimes starts afresh.
func (c *comparison) watchOrders() {
	c.t.Helper()
	query := c.anyOrder()
	c.compareQuery(query)

	if c.oneIn(30) {
		clear(c.watched)
	}
	if len(c.watched) < 40 {
		event, customer := c.bookedEvent(query.Customer), query.Customer
		manager := dems.UserID{City: event.ID.City, Role: dems.Manager}
		guests := dems.Command{Op: dems.ListBookings, By: manager, Event: event, Limit: 9, OnlyHeld: c.oneIn(2)}

		c.watched[query] = version{}
		c.watched[dems.Command{Op: dems.GetBooking, By: customer, Customer: customer, Event: event}] = version{}
		c.watched[guests] = version{}
	}
}

// noteOrderCoverage counts the answers of each operation, and the situations that a fact shows.
func (c *comparison) noteOrderCoverage(fact *cluster.Fact) {
	note := func(what string, happened bool) {
		if happened {
			c.happened[what]++
		}
	}

	command, result := &fact.Command, &fact.Result
	note(fact.Op()+" "+result.Code.String(), result.Code != dems.OK)
	note(fact.Op()+" "+result.Outcome.String(), result.Outcome != dems.NoOutcome)
	note("a later item is refused", result.Item != nil && *result.Item > 0)
	note("an order of several items expires", fact.Timed == dems.ExpireHold && len(fact.Dropped) > 1)
	note("cancelEvent changes an order", command.Op == dems.CancelEvent && len(fact.Orders) > 0)

	if command.Op == dems.PutOrder && result.Code == dems.OK {
		note("an order gives up seats", len(fact.Dropped) > 0)

		asked := c.model.after(command.Seconds)
		note("an extension is cut short", command.Seconds > 0 && fact.Orders[0].Expires.Before(asked))
	}

	for _, affected := range result.Affected {
		note("an order is "+affected.Outcome.String(), affected.OrderID != "")
		note("a category is rebooked", affected.Category != "" && affected.Outcome == dems.Rebooked)
	}
	for _, effect := range fact.Effects {
		isServed := effect.Reason == dems.ReasonWaitlist
		isTakenOver := effect.Outcome == dems.Released && command.Op == dems.PutOrder
		isOfRemoval := effect.Reason == dems.ReasonEventRemoved

		note("an order that exists takes over a hold", isTakenOver && !result.New)
		note("a party is served", isServed && effect.Seats > 1)
		note("an offer at a paid event lasts a day", isServed && effect.Expires.Equal(c.model.AtMost.Add(24*time.Hour)))
		note("a removal releases another event", isOfRemoval && effect.Event != command.Event)
	}
}

// orderSituations returns what the random commands must reach, as keys of comparison.happened. The first seven are
// effects, written as outcome and reason.
func orderSituations() []string {
	wanted := []string{
		"released order", "left order", "left too_many_seats", "left unknown_category", "left monthly_limit",
		"booked waitlist", "held waitlist", "a party is served", "a party is overtaken", "an offer at a paid event lasts a day",
		"a later item is refused", "an order gives up seats", "an extension is cut short",
		"an order of several items expires", "cancelEvent changes an order", "an order is rebooked",
		"an order is cancelled", "a category is rebooked", "a removal releases another event",
		"an order that exists takes over a hold",
	}

	newSeats := []string{
		"forbidden_role", "event_not_found", "unknown_category", "sales_closed", "too_many_seats", "monthly_limit",
	}
	duplicates := []string{"already_booked", "already_held"}
	return situations(wanted, cluster.Level1, cluster.Level3, map[string][]string{
		"addEvent":     {"capacity_below_booked", "forbidden_role"},
		"bookEvent":    slices.Concat(newSeats, duplicates, []string{"event_full"}),
		"holdSeat":     slices.Concat(newSeats, duplicates, []string{"event_full", "too_many_holds"}),
		"joinWaitlist": slices.Concat(newSeats, duplicates, []string{"seats_available"}),
		"swapEvent":    slices.Concat(newSeats, duplicates, []string{"in_order", "event_full", "already_checked_in"}),
		"cancelEvent":  {"forbidden_role", "already_checked_in"},
		"putOrder": slices.Concat(newSeats, []string{
			"held", "booked", "forbidden_customer", "already_booked", "event_full", "too_many_holds",
			"already_checked_in",
		}),
		"cancelOrder": {
			"released", "cancelled", "order_not_found", "already_booked", "forbidden_role", "already_checked_in",
		},
		"cancelTicket": {"cancelled", "unknown_ticket", "forbidden_role", "already_checked_in"},
		"checkIn": {
			"checkedIn", "forbidden_role", "forbidden_city", "event_not_found", "unknown_ticket", "wrong_event",
			"already_checked_in",
		},
		"undoCheckIn": {"undone", "forbidden_role", "forbidden_city", "not_checked_in"},
	})
}
