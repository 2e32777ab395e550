package reads

import (
	"context"
	"errors"
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/peer/ask"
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

		// The rehearsal would not see what an earlier line writes.
		if slices.ContainsFunc(commands[:i], func(c dems.Command) bool { return writesFor(&c, &commands[i]) }) {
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

// writesFor reports whether a command may write a record that a read shows.
func writesFor(write, read *dems.Command) bool {
	switch {
	case !write.Op.Mutates():
		return false
	case !write.Customer.IsCustomer(): // an event, a plan, or anybody's ticket
		return true
	case read.Customer.IsCustomer():
		return read.Customer == write.Customer
	}
	return read.Op != dems.GetEvent // which only counts seats
}
