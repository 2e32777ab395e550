package frontend

import (
	"context"
	"testing"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
)

// fixedReads returns the same result for every read.
type fixedReads dems.Result

func (r *fixedReads) Read(context.Context, dems.Command) (members.Reply, error) {
	return members.Reply{Result: dems.Result(*r)}, nil
}

func (*fixedReads) Rehearse(_ context.Context, all []dems.Command) int { return len(all) }

func (*fixedReads) RequireLevel(context.Context, cluster.Level) error { return nil }

func TestWhichOrdersNeedSpace(t *testing.T) {
	order := &dems.Order{State: dems.Booked, Items: []dems.OrderItem{{Item: dems.Item{Seats: 2}}, {Item: dems.Item{Seats: 1}}}}
	put := func(seats uint32) dems.Command {
		return dems.Command{Op: dems.PutOrder, Items: &[]dems.Item{{Seats: seats}}}
	}

	for name, test := range map[string]struct {
		command       dems.Command
		found         fixedReads
		adds, removes bool
	}{
		"a new order":        {put(1), fixedReads{Code: dems.OrderNotFound}, true, false},
		"more seats":         {put(4), fixedReads{Order: order}, true, false},
		"as many seats":      {put(3), fixedReads{Order: order}, false, false},
		"another's order":    {put(4), fixedReads{Code: dems.ForbiddenCustomer}, false, false},
		"a cancellation":     {dems.Command{Op: dems.CancelOrder}, fixedReads{Order: order}, false, true},
		"of no order":        {dems.Command{Op: dems.CancelOrder}, fixedReads{Code: dems.OrderNotFound}, false, false},
		"of a held one only": {dems.Command{Op: dems.CancelOrder, OnlyHeld: true}, fixedReads{Order: order}, false, false},
		"a plan":             {dems.Command{Op: dems.PutPlan}, fixedReads{}, true, false},
		"a check-in":         {dems.Command{Op: dems.CheckIn}, fixedReads{}, false, false},
	} {
		g := guard{reads: &test.found}
		adds, removes := g.adds(t.Context(), test.command), g.removes(t.Context(), test.command)
		if adds != test.adds || removes != test.removes {
			t.Errorf("%s: adds %t, removes %t", name, adds, removes)
		}
	}
}
