package fsm

import (
	"reflect"
	"slices"
	"testing"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// TestPlacesAgainstModel is TestOrdersAgainstModel at level 4: with plans, places, revisions of orders, replacements and
// check-outs. Three of four clusters are raised from level 3 with their orders and tickets, and one begins at level 4.
func TestPlacesAgainstModel(t *testing.T) {
	runComparisons(t, minSeeds(2), placeSituations(), func(t *testing.T, seed uint64) *comparison {
		c := newComparison(t, seed)
		if seed%4 == 3 {
			c.leaveLevel1(cluster.Level4)
		} else {
			c.reachOrders(seed)
			c.steps(30)
			c.watchTickets()
			c.applyRaise(cluster.Level4)
			c.compareVersions()
			c.compareExport()
		}

		c.drawsOwn = true
		c.drawsOrders = true
		c.drawsPlaces = true
		c.script = c.allPlans()
		c.steps(200)
		c.restore()
		c.steps(200)
		c.propose(c.removalToHeldTarget())

		c.feedConsumer.compare(c.first.Picture())
		return c
	})
}

// watchTickets adds a read of a ticket to those that compareVersions repeats, up to 50 reads in all. From level 4 on,
// it also compares the ticket with the model.
func (c *comparison) watchTickets() {
	c.t.Helper()
	t := c.anyTicket()
	query := dems.Command{Op: dems.GetTicket, By: c.senderFor(t.Customer), Party: dems.Party{Ticket: t.Number}}
	if c.model.has(feature.Tickets) {
		c.compareQuery(query)
	}
	if len(c.watched) < 50 {
		c.watched[query] = version{}
		c.compareVersions()
	}
}

// pastAnswer is a read of a Picture, with the result that the model had when the picture was taken. Later entries must
// not change it.
type pastAnswer struct {
	picture *Picture
	browse  dems.Browse
	want    dems.Result
}

// compareSeating checks that the previous step's pictures still return the seating plans and the seat map of that time.
// It then takes pictures for the next step.
func (c *comparison) compareSeating() {
	c.t.Helper()
	for _, past := range c.seatings {
		if got := c.resultOf(past.picture.Browse(&past.browse)); !reflect.DeepEqual(got, past.want) {
			c.t.Fatalf("at %d %+v differs from the model (-):\n%s", c.index, past.browse, difference(past.want, got))
		}
	}

	c.seatings = nil
	event := c.event()
	for _, browse := range []dems.Browse{
		{Subject: dems.BrowsePlaces, Type: event.Type, TypeName: event.TypeName, ID: event.ID},
		{Subject: dems.BrowsePlans, Plan: c.anyPlan(c.city()).ID},
		{Subject: dems.BrowsePlans, City: anyOf(c, []dems.City{{}, c.city()})},
	} {
		want := c.model.browseSeating(browse)
		want.Sequence = c.index
		c.seatings = append(c.seatings, pastAnswer{anyOf(c, []*Machine{c.first, c.second}).Picture(), browse, want})
	}
}

// notePlaceCoverage counts the situations of level 4 that a fact shows.
func (c *comparison) notePlaceCoverage(fact *cluster.Fact) {
	note := func(what string, happened bool) {
		if happened {
			c.happened[what]++
		}
	}

	command, result := &fact.Command, &fact.Result
	note("a guest returns", result.Again)
	note("all are checked out", result.Count > 1)
	note("a transfer ends a wait", result.Outcome == dems.Replaced && len(fact.Effects) > 0)
	note("a transfer changes two orders", result.Outcome == dems.Replaced && len(fact.Orders) == 2)
	note("an event with seats is given a plan", command.Patch.Changes(dems.ParamPlan) && result.Event.Booked > 0)

	seatsParty := slices.ContainsFunc(fact.Effects, func(e dems.SeatEffect) bool {
		return e.Reason == dems.ReasonWaitlist && e.Places.Len() > 1
	})
	note("a party gets places", seatsParty)
	note("unblocked places are served", seatsParty && command.Patch.Changes(dems.ParamBlocked))
	if command.Op == dems.PutOrder && result.Outcome == dems.Held {
		note("an order lasts as long as its offer", fact.Orders[0].Expires.After(c.model.after(command.Seconds)))
	}

	for _, affected := range result.Affected {
		note("cause "+string(affected.Cause), affected.Cause != "")
		note("a moved party gets places", affected.Outcome == dems.Rebooked && affected.Places != "")
		note("a moved party sits apart", affected.Apart)
	}
}

// placeSituations is orderSituations for level 4.
func placeSituations() []string {
	wanted := []string{
		"a guest returns", "all are checked out", "a transfer ends a wait", "a transfer changes two orders",
		"an event with seats is given a plan", "a party gets places", "unblocked places are served", "openSales",
		"an order lasts as long as its offer", "a moved party gets places", "a moved party sits apart",
	}

	places := []string{"unknown_place", "place_taken", "not_together"}
	return situations(wanted, cluster.Level4, cluster.Level4, map[string][]string{
		// These are the reasons why a removal couldn't rebook a customer. The other keys are operations.
		"cause":       {"no_target", "unknown_category", "already_booked", "already_held", "event_full", "monthly_limit"},
		"addEvent":    {"unknown_plan", "place_in_use", "unknown_place"},
		"putPlan":     {"created", "updated", "plan_in_use", "malformed_request", "forbidden_city", "forbidden_role"},
		"removePlan":  {"plan_in_use", "plan_not_found"},
		"bookEvent":   places,
		"holdSeat":    places,
		"putOrder":    append(places, "precondition_failed"),
		"cancelOrder": {"precondition_failed"},
		"checkOut":    {"not_inside", "wrong_event", "unknown_ticket", "forbidden_role"},
		"replaceTicket": {
			"unknown_ticket", "forbidden_role", "already_checked_in", "already_held", "too_many_seats", "monthly_limit",
		},
	})
}
