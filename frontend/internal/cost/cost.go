// Package cost lets the caller of a read learn that the read is long before the nodes work on it.
//
// The REST layer tries each read briefly. Only one that ends with ErrLong waits for its caller's share of long work.
// The package also counts the seats of a write. It starts no goroutine.
package cost

import (
	"context"
	"errors"

	"dems"
)

// ErrLong ends a brief read whose answer would take long. Nothing was done or recorded.
var ErrLong = errors.New("the answer takes long")

type briefKey struct{}

// Briefly returns a context under which a read ends with ErrLong if its answer would take long.
func Briefly(ctx context.Context) context.Context { return context.WithValue(ctx, briefKey{}, true) }

// IsBrief reports whether a context comes from Briefly.
func IsBrief(ctx context.Context) bool { return ctx.Value(briefKey{}) != nil }

// Seats returns how many seats a command names.
func Seats(command *dems.Command) int {
	seats := int(command.Seats)
	for _, item := range command.OrderItems() {
		seats += int(item.Seats)
	}
	return seats
}
