package api

import (
	"context"

	"dems"
)

// manySeats is the number of taken seats at which changing a whole event counts as long work, for which package
// admission throttles the caller. Such a change takes the nodes about a millisecond.
const manySeats = 1000

// Read is a function that reads a value from the cluster.
type Read[T any] func(ctx context.Context) (T, error)

// CanBeLongChange reports whether a command can make the nodes visit every seat of an event or of a plan.
func CanBeLongChange(command *dems.Command) bool {
	changesDetails := command.Op == dems.AddEvent && command.Patch != nil
	return changesDetails || command.Op == dems.RemoveEvent || command.Plan != nil || command.All
}

// WasLongChange reports whether command, which returned result, may have made the nodes visit at least manySeats seats.
func WasLongChange(command *dems.Command, result *dems.Result) bool {
	if command.Plan != nil || command.All { // their results don't show the cost, so assume that it was high
		return true
	}
	return CanBeLongChange(command) && takenSeats(result) >= manySeats
}
