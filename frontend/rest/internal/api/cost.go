package api

import (
	"context"

	"dems"
)

// manySeats is the number of taken seats from which a change of a whole event is long work: about a millisecond.
const manySeats = 1000

// Read asks the cluster for something, and changes nothing.
type Read[T any] func(ctx context.Context) (T, error)

// CanBeLongChange reports whether a command can make the nodes visit every seat of an event or of a plan.
func CanBeLongChange(command *dems.Command) bool {
	changesDetails := command.Op == dems.AddEvent && command.Patch != nil
	return changesDetails || command.Op == dems.RemoveEvent || command.Plan != nil || command.All
}

// WasLongChange reports whether a command may have made them visit many.
func WasLongChange(command *dems.Command, result *dems.Result) bool {
	if command.Plan != nil || command.All { // the result does not say what they have cost
		return true
	}
	return CanBeLongChange(command) && takenSeats(result) >= manySeats
}
