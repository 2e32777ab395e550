package linearizability

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/drill/history"
	"dems/test/testscale"
)

var testPlans = []*dems.Plan{
	{ID: "MTL:a", Rows: []dems.PlanRow{
		{Row: "stalls", Category: "stalls", Places: "1-4 | 5,6"}, {Row: "student", Category: "student", Places: "1-3"},
	}},
	{ID: "MTL:b", Rows: []dems.PlanRow{{Row: "stalls", Category: "stalls", Places: "5-1"}}},
}

// anyPlaces returns some places of a category, or mostly none.
func (s *shop) anyPlaces(category string, seats uint32) dems.PlaceList {
	if category == "" || seats > 5 || s.random.IntN(3) > 0 {
		return ""
	}

	var names []string
	for _, number := range s.random.Perm(5)[:seats] {
		names = append(names, fmt.Sprintf("/%s/%d", category, number+1))
	}
	return dems.NewPlaceList(names...)
}

// atLevel4 adds what level 4 has to a command, or returns one of its operations instead.
func (s *shop) atLevel4(c dems.Command) dems.Command {
	manager, choice := dems.UserID{City: cities[0], Role: dems.Manager}, s.random.IntN(8)
	switch {
	case c.Op == dems.ListEventAvailability && choice < 4:
		return dems.Command{Op: dems.PutPlan, By: manager, Plan: pick(s.random, testPlans)}
	case c.Op == dems.ListEventAvailability && choice < 5:
		return dems.Command{Op: dems.RemovePlan, By: manager, Plan: &dems.Plan{ID: pick(s.random, testPlans).ID}}
	case c.Op == dems.AddEvent && c.Patch.Details.Categories != "":
		details := c.Patch.Details
		details.Plan = testPlans[choice/6].ID
		details.Blocked = pick(s.random, []dems.PlaceList{"", "", "/stalls/2", "/stalls/5-6"})
		c.Capacity, c.Patch = 0, dems.NewPatch(details, dems.ParamBlocked, dems.ParamPaid, dems.ParamCloses)
	case c.Op == dems.BookEvent, c.Op == dems.HoldSeat:
		c.Places, c.Apart = s.anyPlaces(c.Category, c.Seats), choice < 2
	case c.Op == dems.JoinWaitlist, c.Op == dems.SwapEvent:
		c.Apart = choice < 2
	case c.Op == dems.PutOrder, c.Op == dems.CancelOrder:
		for i, item := range c.OrderItems() {
			(*c.Items)[i].Places, (*c.Items)[i].Apart = s.anyPlaces(item.Category, item.Seats), choice < 2
		}
		if known := recent(s, s.orders); known.ID == c.OrderID && known.Customer == c.Customer {
			c.If.Revision = known.Revision
		}
	case c.Op == dems.CheckIn && choice < 3:
		c.Op = dems.CheckOut
	case c.Op == dems.UndoCheckIn && choice < 3:
		return dems.Command{Op: dems.CheckOut, By: manager, Event: c.Event, All: true}
	case c.Op == dems.CancelTicket && choice < 3:
		c.Op = pick(s.random, []dems.Op{dems.GetTicket, dems.ReplaceTicket})
	case c.Op == dems.CancelTicket && choice < 6:
		c.Op, c.Customer, c.OrderID = dems.ReplaceTicket, pick(s.random, s.customers), "a"
	}
	return c
}

// playHall is playShop for a cluster that goes on to levels 4 and 5.
func playHall(t *testing.T, seed uint64) []history.Operation {
	s := newShop(t, seed)
	for i := range 2000 {
		s.pass(time.Duration(s.random.IntN(40))*time.Millisecond, s.random.IntN(10) == 0)
		switch {
		case i < 200:
			s.ask(s.command())
		case i == 200:
			s.raise(cluster.Level4)
		case i == 1200:
			s.raise(cluster.Level5)
		default:
			s.ask(s.atLevel4(s.command()))
		}
	}
	return s.operations
}

// TestPlacesAgainstStateMachine shows that the model explains the real state machine with places, and across raises.
func TestPlacesAgainstStateMachine(t *testing.T) {
	missing := []string{
		"putOrder place_taken", "putOrder unknown_place", "putOrder not_together", "putOrder precondition_failed",
		"addEvent place_in_use", "addEvent unknown_plan", "removePlan plan_in_use", "removePlan removed",
		"replaceTicket replaced", "replaceTicket already_checked_in", "checkOut checkedOut", "checkOut not_inside",
	}

	const mostSeeds = 60
	for seed := uint64(0); seed < testscale.Of[uint64](3, mostSeeds) || len(missing) > 0; seed++ {
		if seed == mostSeeds {
			t.Fatalf("%q never happened", missing)
		}

		operations := playHall(t, seed)
		if got := Check(t.Context(), operations, Options{}); got.Violations != nil || got.Undecided != nil {
			t.Fatalf("seed %d: %v %v", seed, got.Violations, got.Undecided)
		}

		for _, o := range operations {
			code, outcome := fmt.Sprint(o.Command.Op, " ", o.Result.Code), fmt.Sprint(o.Command.Op, " ", o.Result.Outcome)
			missing = slices.DeleteFunc(missing, func(what string) bool { return what == code || what == outcome })
		}
	}
}

// TestWrongAnswersOfLevel4 changes one part of the last answer of some kind.
func TestWrongAnswersOfLevel4(t *testing.T) {
	isOrder := func(r *dems.Result) bool { return r.Order != nil && r.Outcome == dems.Booked }
	isRemoval := func(r *dems.Result) bool { return len(r.Affected) > 0 }
	isReplacement := func(r *dems.Result) bool { return r.Outcome == dems.Replaced }

	for name, test := range map[string]struct {
		which func(*dems.Result) bool
		spoil func(*dems.Result)
	}{
		"other places":    {isOrder, func(r *dems.Result) { r.Order.Items[0].Places = "/stalls/9" }},
		"back to level 3": {isOrder, func(r *dems.Result) { r.Order.Revision = 0 }},
		"another cause":   {isRemoval, func(r *dems.Result) { r.Affected[0].Cause = "sales_closed" }},
		"a former number": {isReplacement, func(r *dems.Result) { r.Tickets[0].Number = 1 }},
	} {
		operations := playHall(t, 0)[:1000]
		for at, o := range slices.Backward(operations) {
			if test.which(&o.Result) {
				test.spoil(&operations[at].Result)
				break
			}
		}

		if got := Check(t.Context(), operations, Options{}); len(got.Violations) != 1 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
