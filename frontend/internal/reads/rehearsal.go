package reads

import (
	"context"
	"errors"
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/peer/ask"
)

// Rehearse returns the length of the prefix of commands, the next lines of a batch stream, that may go through the log.
//
// A read that triggers a bug while it is applied from the log would stall every node. So Rehearse first tries each read
// as an ordinary query, and discards the result. The count stops before the first read that a majority could not
// execute, or that may depend on an earlier write in commands.
func (r *Reader) Rehearse(ctx context.Context, commands []dems.Command) int {
	count := len(commands)
	var reads []int
	for i := range commands {
		if commands[i].Op.Mutates() {
			continue
		}

		// A query would not see what an earlier command writes, so it would not show whether the read works afterwards.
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

// writesFor reports whether write may change a record that read returns.
func writesFor(write, read *dems.Command) bool {
	switch {
	case !write.Op.Mutates():
		return false
	case !write.Customer.IsCustomer(): // it may change an event, a seating plan or any customer's ticket
		return true
	case read.Customer.IsCustomer():
		return read.Customer == write.Customer
	}
	// The result of getEvent has no customer's records. A customer's write changes only its seat counts.
	return read.Op != dems.GetEvent
}
