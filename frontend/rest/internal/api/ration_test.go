package api

import (
	"slices"
	"testing"

	"dems"
)

// A Ration limits how many changes to events share a log entry. want has that number for four consecutive entries. It
// starts at 1, and grows by the factor 4 (rationGrowth), up to 20,000 (entrySeats) divided by the taken seats of an
// event. An updated event counts as at least half full.
func TestRationFollowsTheSeatsOfTheEvents(t *testing.T) {
	event := func(outcome dems.Outcome, booked, capacity uint32) dems.Result {
		return dems.Result{Outcome: outcome, Event: dems.EventView{Booked: booked, Capacity: capacity}}
	}
	for name, c := range map[string]struct {
		result dems.Result
		want   []int
	}{
		"new stadiums":   {event(dems.Created, 0, 100_000), []int{1, 4, 16, 64}},           // no seats are taken
		"empty stadiums": {event(dems.Updated, 0, 100_000), []int{1, 1, 1, 1}},             // 50,000 seats exceed entrySeats
		"empty theatres": {event(dems.Updated, 0, 2000), []int{1, 4, 16, 20}},              // 20,000 / 1,000
		"full theatres":  {event(dems.Updated, 2000, 2000), []int{1, 4, 10, 10}},           // 20,000 / 2,000
		"too few seats":  {dems.Result{Code: dems.CapacityBelowBooked}, []int{1, 1, 1, 1}}, // a rejection hides the cost, so the worst is assumed
	} {
		commands, results := make([]dems.Command, 100), make([]dems.Result, 100)
		for i := range commands {
			commands[i] = dems.Command{Op: dems.AddEvent, Patch: dems.NewPatch(dems.Details{Venue: "Elsewhere"})}
			commands[i].Event.ID.Date.Year = uint8(i) // makes each a different event
			results[i] = c.result
		}

		var ration Ration
		var got []int
		for range c.want {
			count := len(ration.Cut(commands))
			ration.Learn(commands, results[:count])
			got, commands = append(got, count), commands[count:]
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: entries have %v changes, want %v", name, got, c.want)
		}
	}
}
