package reads

import (
	"context"
	"errors"
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/ask"
)

// Rehearse returns how many of the first commands of a stream may be ordered through the log. A read may be only after
// a majority has answered it: if it failed in the log, it would stop every node.
func (r *Reader) Rehearse(ctx context.Context, commands []dems.Command) int {
	count := len(commands)
	var reads []int
	for i := range commands {
		if commands[i].Op.Mutates() {
			continue
		}

		// The rehearsal would not see the order that an earlier line writes.
		order := commands[i].OrderID
		writesIt := func(c dems.Command) bool {
			return c.Op.Mutates() && c.OrderID == order && c.Customer == commands[i].Customer
		}
		if order != "" && slices.ContainsFunc(commands[:i], writesIt) {
			count = i
			break
		}
		reads = append(reads, i)
	}

	isAnswered := func(ctx context.Context, i int) bool {
		_, _, err := r.read(ctx, cluster.Query{Kind: cluster.OperationQuery, Brief: true, Command: commands[i]})
		return err == nil || errors.Is(err, errUndecidedShort)
	}
	for i, ok := range ask.All(ctx, reads, isAnswered) {
		if !ok {
			count = min(count, i)
		}
	}
	return count
}
