package reads

import (
	"context"
	"sync"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/cost"
	"dems/frontend/internal/members"
	"dems/internal/program/crash"
)

// maxStreamReads is how many reads of one batch stream are sent at the same time.
const maxStreamReads = 128

// Concurrent returns how many of the first commands ReadSome can execute, in a cluster whose feature level is level.
// It stops at a write, at a read that needs a higher level, and at one that can return a long list.
func Concurrent(commands []dems.Command, level cluster.Level) int {
	for i := range commands {
		command := &commands[i]
		if i == maxStreamReads || command.Op.Mutates() || cluster.LevelOfCommand(command) > level || canBeLong(command.Op) {
			return i
		}
	}
	return len(commands)
}

// canBeLong reports whether the result of the read op is a list, which can be long.
func canBeLong(op dems.Op) bool {
	return op == dems.GetBookingSchedule || op.Describe().Large || op.Parameters().Has(dems.ParamLimit)
}

// ReadSome executes a prefix of commands, which are consecutive reads of a batch stream. It returns an error only if
// the first one fails.
//
// The reads are sent concurrently, but must appear to run in order: none may show an older state than the one before.
// A result holds from its version up to its sequence. If that range ends too early, the remaining reads are repeated.
func (r *Reader) ReadSome(ctx context.Context, commands []dems.Command) (replies []members.Reply, err error) {
	var newest uint64 // the highest version so far
	for len(replies) < len(commands) && err == nil {
		isFirstAttempt := len(replies) == 0
		for i, got := range r.readConcurrently(ctx, commands[len(replies):], isFirstAttempt && !cost.IsUnlogged(ctx)) {
			err = got.err
			isStale := i > 0 && got.reply.Sequence < newest // the first was sent after the previous line had finished
			if err != nil || isStale {
				break
			}
			newest = max(newest, got.version)
			replies = append(replies, got.reply)
		}
	}
	if len(replies) == 0 {
		return nil, err
	}

	for i := len(replies) - 1; i > 0; i-- { // the sequences must not decrease, either
		replies[i-1].Sequence = min(replies[i-1].Sequence, replies[i].Sequence)
	}
	return replies, nil
}

// streamRead is the outcome of readOperation.
type streamRead struct {
	reply   members.Reply
	version uint64
	err     error
}

// readConcurrently executes commands. If log is set, the nodes record them in the city logs.
func (r *Reader) readConcurrently(ctx context.Context, commands []dems.Command, log bool) []streamRead {
	all := make([]streamRead, len(commands))
	var reading sync.WaitGroup
	for i := range commands {
		reading.Go(func() {
			query := cluster.Query{Kind: cluster.OperationQuery, Log: log, Command: commands[i]}
			all[i].err = crash.Catch(r.logger, "a read", func() (err error) {
				all[i].reply, all[i].version, err = r.readOperation(ctx, query)
				return err
			})
		})
	}
	reading.Wait()
	return all
}
