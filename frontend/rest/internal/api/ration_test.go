package api

import (
	"slices"
	"testing"

	"dems"
)

func TestRationFollowsTheSeatsOfTheEvents(t *testing.T) {
	for booked, want := range map[uint32][]int{0: {1, 4, 16, 64}, 2000: {1, 4, 10, 10}, 100_000: {1, 1, 1, 1}} {
		commands, results := make([]dems.Command, 100), make([]dems.Result, 100)
		for i := range commands {
			commands[i] = dems.Command{Op: dems.AddEvent, Patch: dems.NewPatch(dems.Details{Venue: "Elsewhere"})}
			commands[i].Event.ID.Date.Year = uint8(i)
			results[i].Event.Booked = booked
		}

		var ration Ration
		var got []int
		for range want {
			count := len(ration.Cut(commands))
			ration.Learn(commands, results[:count])
			got, commands = append(got, count), commands[count:]
		}
		if !slices.Equal(got, want) {
			t.Errorf("with %d seats booked, entries have %v changes, want %v", booked, got, want)
		}
	}
}
