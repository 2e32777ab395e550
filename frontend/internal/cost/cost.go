// Package cost lets the REST layer find out that a read is expensive before the nodes do the work.
//
// The REST layer first tries each read with a context from Briefly. If the read fails with ErrLong, the request waits
// until its user may run another expensive request, and is then sent again without that restriction.
//
// The package also counts the seats of a write, as a measure of its cost, and can spare a read its line on disk.
// It starts no goroutine.
package cost

import (
	"context"
	"errors"

	"dems"
)

// ErrLong is the error of a read that has a context from Briefly, but would be expensive. The read was neither executed
// nor recorded.
var ErrLong = errors.New("the answer takes long")

type briefKey struct{}

// Briefly returns a context with which an expensive read fails with ErrLong, instead of being executed.
func Briefly(ctx context.Context) context.Context { return context.WithValue(ctx, briefKey{}, true) }

// IsBrief reports whether ctx comes from Briefly.
func IsBrief(ctx context.Context) bool { return ctx.Value(briefKey{}) != nil }

type unloggedKey struct{}

// Unlogged returns a context with which a read stays out of the city logs.
func Unlogged(ctx context.Context) context.Context {
	return context.WithValue(ctx, unloggedKey{}, true)
}

// IsUnlogged reports whether ctx comes from Unlogged.
func IsUnlogged(ctx context.Context) bool { return ctx.Value(unloggedKey{}) != nil }

// Seats returns how many seats command asks for, including those in the items of an order.
func Seats(command *dems.Command) int {
	seats := int(command.Seats)
	for _, item := range command.OrderItems() {
		seats += int(item.Seats)
	}
	return seats
}
