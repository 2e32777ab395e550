package frontend

import (
	"context"
	"testing"

	"dems"
	"dems/frontend/internal/members"
)

// fixedReads returns the same result for every read.
type fixedReads dems.Result

func (r *fixedReads) Read(context.Context, dems.Command) (members.Reply, error) {
	return members.Reply{Result: dems.Result(*r)}, nil
}

func (r *fixedReads) ReadSome(context.Context, []dems.Command) ([]members.Reply, error) {
	return []members.Reply{{Result: dems.Result(*r)}}, nil
}

// While the nodes are short of space, the guard rejects commands that add to the state, and in the end all that remove
// nothing. To classify a command, it reads the order that the command is about.
func TestWhichOrdersNeedSpace(t *testing.T) {
	order := &dems.Order{State: dems.Booked, Items: []dems.OrderItem{{Item: dems.Item{Seats: 2}}, {Item: dems.Item{Seats: 1}}}} // 3 seats
	put := func(seats uint32) dems.Command {
		return dems.Command{Op: dems.PutOrder, Items: &[]dems.Item{{Seats: seats}}}
	}

	for name, test := range map[string]struct {
		command       dems.Command
		found         fixedReads // the result of that read
		adds, removes bool
	}{
		"a new order":         {command: put(1), found: fixedReads{Code: dems.OrderNotFound}, adds: true},
		"more seats":          {command: put(4), found: fixedReads{Order: order}, adds: true},
		"as many seats":       {command: put(3), found: fixedReads{Order: order}},
		"another's order":     {command: put(4), found: fixedReads{Code: dems.ForbiddenCustomer}}, // the nodes reject it
		"a cancellation":      {command: dems.Command{Op: dems.CancelOrder}, found: fixedReads{Order: order}, removes: true},
		"cancelling no order": {command: dems.Command{Op: dems.CancelOrder}, found: fixedReads{Code: dems.OrderNotFound}},
		// The order is booked, so a cancellation that applies only to held orders removes nothing.
		"cancelling if held": {command: dems.Command{Op: dems.CancelOrder, OnlyHeld: true}, found: fixedReads{Order: order}},
		"a plan":             {command: dems.Command{Op: dems.PutPlan}, found: fixedReads{}, adds: true},
		"a check-in":         {command: dems.Command{Op: dems.CheckIn}, found: fixedReads{}},
	} {
		g := guard{reads: &test.found}
		adds, removes := g.adds(t.Context(), test.command), g.removes(t.Context(), test.command)
		if adds != test.adds || removes != test.removes {
			t.Errorf("%s: adds %t, removes %t", name, adds, removes)
		}
	}
}
