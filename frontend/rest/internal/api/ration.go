package api

import "dems"

const (
	// entrySeats is the target for the number of taken seats that the commands in one log entry make the nodes visit.
	// That many take about 20 ms.
	entrySeats = 20 * manySeats
	// rationGrowth is the factor by which a Ration can grow from one log entry to the next.
	rationGrowth = 4
)

// Ration limits how many changes to whole events (see CanBeLongChange) a batch stream or an import puts into one log
// entry, because all other writes wait while the entry is applied. The cost of such a change depends on the event's
// taken seats, which only the nodes know. A Ration therefore allows one change at first, and adapts to the results. The
// zero value is ready to use.
type Ration struct {
	// changes is the number of such changes that the next entry may contain. Zero is treated as one.
	changes int
}

// Cut returns the longest prefix of commands that may share a log entry, which has at least one command. The prefix
// never contains two changes to the same event.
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

// Learn adjusts the ration to results, which belong to the first len(results) commands. It reports whether any of those
// commands was expensive; see WasLongChange.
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

// expectedSeats estimates how many seats the next change will visit, assuming that it resembles command, which returned
// result.
func expectedSeats(command *dems.Command, result *dems.Result) int {
	switch {
	case command.All, result.Code == dems.PlaceInUse, result.Code == dems.CapacityBelowBooked:
		return entrySeats // these results don't show the cost, so assume the maximum
	case result.Outcome == dems.Updated:
		// This event may be empty, while the next one in the same hall has sold or blocked many seats. So assume at
		// least half of the capacity.
		return max(takenSeats(result), int(result.Event.Capacity)/2)
	}
	return takenSeats(result)
}

func takenSeats(result *dems.Result) int {
	return int(result.Event.Booked + result.Event.Held + result.Event.Waiting)
}
