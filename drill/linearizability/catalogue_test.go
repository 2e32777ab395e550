package linearizability

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/drill/history"
)

// theatreSeeds is how many histories of level 3 are played.
const theatreSeeds = 10

// newTheatre returns an office at level 3 or 4 in which most events and customers have own IDs, and some events an
// own type. All events are in one city.
func newTheatre(t *testing.T, seed uint64) *office {
	o := newOfficeAt(t, seed, cluster.Level3+cluster.Level(seed%2))
	manager := dems.UserID{City: cities[0], Role: dems.Manager}
	o.server.do(dems.Command{Op: dems.AddType, By: manager, Event: dems.KeyOf("play", dems.EventID{})})

	o.events = o.events[:9]
	for i := range o.events {
		id := o.events[i].ID
		if i >= 3 {
			id = dems.EventID{Name: fmt.Sprint("hamlet-", i/2)}
		}
		id.City = cities[0]
		o.events[i] = dems.KeyOf([]string{"seminar", "play"}[i%2], id)
	}

	o.customers[0] = dems.UserID{City: cities[1], Role: dems.Customer, Name: "alice"}
	o.customers[3] = dems.UserID{City: cities[1], Role: dems.Customer, Name: "Alice"}
	o.setLimit(new(3))
	return o
}

func (o *office) setLimit(limit *int) {
	o.pass(time.Millisecond, false)
	settings := dems.Settings{MonthlyLimit: limit}
	o.server.apply(&cluster.Entry{
		Kind: cluster.ChangeEntry, Change: cluster.Change{Kind: cluster.PutSettings, Settings: settings},
	})

	o.operations = append(o.operations, history.Operation{
		Number: uint64(len(o.operations)) + 1, Call: o.now, Return: o.now, Sent: began.Add(o.now), Settings: &settings,
		Outcome: history.Answered,
	})
}

// theatreCommand returns a random command, often with dates, a title or a target.
func (o *office) theatreCommand() dems.Command {
	c := o.command()
	if c.Event.Type == 0 {
		c.Event.TypeName = ""
	}

	day := func() dems.Date {
		return dems.Date{Month: uint8(1 + o.random.IntN(2)), Day: uint8(1 + o.random.IntN(2))}
	}
	switch {
	case c.Op == dems.RemoveEvent && c.Bookings == dems.Rebook && o.random.IntN(3) == 0:
		c.To = pick(o.random, o.events)
	case c.Op == dems.AddEvent && o.random.IntN(4) > 0:
		details := dems.Details{
			Title: pick(o.random, []string{"Hamlet", "Hamlet", "Pinocchio"}), Date: c.Event.ID.Date,
			StartTime: pick(o.random, []dems.TimeOfDay{0, dems.NewTimeOfDay(12, 0), dems.NewTimeOfDay(17, 0)}),
		}
		if c.Event.ID.IsOwn() {
			details.Date = day()
		}

		c.Patch = dems.NewPatch(details, dems.ParamStartTime, dems.ParamEndDate, dems.ParamOpens, dems.ParamCloses)
		c.Capacity = 1 + o.random.Uint32N(3)
	case c.Op == dems.AddEvent && c.Event.ID.IsOwn() && o.random.IntN(2) == 0:
		c.Patch = dems.NewPatch(dems.Details{EndDate: day()})
	}
	return c
}

// playTheatre returns a history of the real state machine in which the monthly limit changes.
func playTheatre(t *testing.T, seed uint64) []history.Operation {
	o := newTheatre(t, seed)
	for range 1000 {
		o.pass(time.Duration(o.random.IntN(50))*time.Millisecond, o.random.IntN(10) == 0)
		o.do(o.theatreCommand())
		if o.random.IntN(80) == 0 {
			o.setLimit(pick(o.random, []*int{nil, new(0), new(1), new(2), new(4)}))
		}
	}
	return o.operations
}

// TestCatalogueAgainstStateMachine shows that the model explains the real state machine at level 3.
func TestCatalogueAgainstStateMachine(t *testing.T) {
	happened := map[string]int{}
	for seed := range uint64(max(2, theatreSeeds/shortening)) {
		operations := playTheatre(t, seed)
		if got := Check(t.Context(), operations, Options{}); got.Violations != nil || got.Undecided != nil {
			t.Fatalf("seed %d: %v %v", seed, got.Violations, got.Undecided)
		}

		for _, o := range operations {
			happened[o.Result.Code.String()]++
			for _, affected := range o.Result.Affected {
				hasTarget := o.Command.To != dems.EventKey{}
				happened[fmt.Sprintf("%s, own %t, target %t", affected.Outcome, o.Command.Event.ID.IsOwn(), hasTarget)]++
			}
		}
	}

	for _, what := range []string{
		"monthly_limit", "malformed_request", "rebooked, own true, target false", "rebooked, own true, target true",
		"cancelled, own true, target true", "rebooked, own false, target true",
	} {
		if happened[what] == 0 && shortening == 1 {
			t.Errorf("%q never happened, but %v", what, happened)
		}
	}
}

// TestTitleOfTarget shows that a removal has to name the title of its target.
func TestTitleOfTarget(t *testing.T) {
	operations := playTheatre(t, 0)
	at := slices.IndexFunc(operations, func(o history.Operation) bool {
		return o.Command.Op == dems.RemoveEvent && len(o.Result.Captions) > 0
	})
	operations = operations[:at+1]

	for name, captions := range map[string][]dems.EventCaption{
		"none": nil, "another": {{Event: operations[at].Result.Captions[0].Event, Caption: dems.Caption{Title: "Faust"}}},
	} {
		operations[at].Result.Captions = captions
		if got := Check(t.Context(), operations, Options{}); len(got.Violations) != 1 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// TestSettingsBelongToEveryGroup refuses a booking from 100 to 110 because of the limit, in two groups.
func TestSettingsBelongToEveryGroup(t *testing.T) {
	set := func(limit int, call, end time.Duration, outcome history.Outcome) history.Operation {
		settings := &dems.Settings{MonthlyLimit: &limit}
		return history.Operation{Settings: settings, Call: call, Return: end, Outcome: outcome}
	}

	for name, test := range map[string]struct {
		settings   []history.Operation
		violations int
	}{
		"the default":     {nil, 2},
		"before":          {[]history.Operation{set(1, 0, 1, history.Answered), set(0, 2, 3, history.Answered)}, 0},
		"replaced":        {[]history.Operation{set(0, 0, 1, history.Answered), set(1, 2, 3, history.Answered)}, 2},
		"in either order": {[]history.Operation{set(0, 0, 3, history.Answered), set(1, 2, 4, history.Answered)}, 0},
		"meanwhile":       {[]history.Operation{set(0, 105, 120, history.Answered)}, 0},
		"too late":        {[]history.Operation{set(0, 111, 120, history.Answered)}, 2},
		"perhaps late":    {[]history.Operation{set(0, 0, 1, history.Unknown), set(1, 2, 3, history.Answered)}, 0},
		"failed":          {[]history.Operation{set(0, 0, 1, history.Failed)}, 2},
	} {
		operations := slices.Clone(test.settings)
		for group := 1; group <= 2; group++ {
			w := newWorld(group, nil)
			event, customer := w.events[0], w.customers[1]
			add := dems.Command{Op: dems.AddEvent, By: dems.UserID{City: event.ID.City, Role: dems.Manager}, Event: event}
			add.Capacity = 1

			operations = append(operations, history.Operation{
				Group: group, Call: 50, Return: 60, Command: add, Outcome: history.Answered,
				Result: dems.Result{Outcome: dems.Created, Event: dems.EventView{Key: event, Capacity: 1}},
			}, history.Operation{
				Group: group, Call: 100, Return: 110, Outcome: history.Answered, Result: refused(dems.MonthlyLimit),
				Command: dems.Command{Op: dems.BookEvent, By: customer, Customer: customer, Event: event},
			})
		}

		got := Check(t.Context(), operations, Options{})
		if got.Groups != 2 || len(got.Violations) != test.violations || got.Undecided != nil {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
