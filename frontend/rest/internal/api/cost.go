package api

import (
	"context"
	"errors"

	"dems"
	"dems/frontend/internal/cost"
)

// manySeats is the number of taken seats from which a change of a whole event is long work: about a millisecond.
const manySeats = 1000

// Read asks the cluster for something, and changes nothing.
type Read[T any] func(ctx context.Context) (T, error)

// ReadByCost does a read briefly. If the nodes find it long, it does it again once admit has let the caller in.
func ReadByCost[T any](ctx context.Context, read Read[T], admit func(context.Context) error) (T, error) {
	value, err := read(cost.Briefly(ctx))
	if !errors.Is(err, cost.ErrLong) {
		return value, err
	}

	if err := admit(ctx); err != nil {
		return value, err
	}
	return read(ctx)
}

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

	event := &result.Event
	return CanBeLongChange(command) && event.Booked+event.Held+event.Waiting >= manySeats
}
