package api

import "dems"

const (
	// entrySeats is how many taken seats a stream should make the nodes visit in one log entry: about 20 ms.
	entrySeats = 20 * manySeats
	// rationGrowth is how many times as many changes may follow some that were cheap.
	rationGrowth = 4
)

// Ration bounds the changes of whole events that a stream or an import puts into one log entry. Only the nodes know
// how many seats such a change visits. So it begins with one, and goes by the results. The zero value is ready to use.
type Ration struct {
	changes int
}

// Cut returns the first commands, at least one, that may share an entry. No event is changed twice among them.
func (r *Ration) Cut(commands []dems.Command) []dems.Command {
	changed := map[dems.EventKey]bool{}
	for i := range commands {
		command := &commands[i]
		if !CanBeLongChange(command) {
			continue
		}

		if changed[command.Event] || len(changed) == max(r.changes, 1) {
			return commands[:i]
		}
		changed[command.Event] = true
	}
	return commands
}

// Learn takes the results of the first commands, and reports whether one of them was long.
func (r *Ration) Learn(commands []dems.Command, results []dems.Result) (wasLong bool) {
	changes, mostSeats := 0, 1
	for i := range results {
		if !CanBeLongChange(&commands[i]) {
			continue
		}

		changes++
		wasLong = wasLong || WasLongChange(&commands[i], &results[i])
		mostSeats = max(mostSeats, expectedSeats(&commands[i], &results[i]))
	}

	if changes > 0 {
		r.changes = min(max(r.changes, rationGrowth*changes), entrySeats/mostSeats)
	}
	return wasLong
}

// expectedSeats returns how many seats the next change may visit if it is like this one.
func expectedSeats(command *dems.Command, result *dems.Result) int {
	switch {
	case command.All, result.Code == dems.PlaceInUse, result.Code == dems.CapacityBelowBooked:
		return entrySeats // the result does not say what they have cost
	case result.Outcome == dems.Updated: // the next evening in this hall may be sold, or have blocked places
		return max(takenSeats(result), int(result.Event.Capacity)/2)
	}
	return takenSeats(result)
}

func takenSeats(result *dems.Result) int {
	return int(result.Event.Booked + result.Event.Held + result.Event.Waiting)
}
