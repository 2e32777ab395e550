package frontend

import (
	"context"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

const (
	// maxStreamReads is how many reads of one stream a batch holds. Their results can be large.
	maxStreamReads = 128
	// singlesTimeout is how long batches stay small after one with a single request. Such a request
	// waits for the batch in progress and for its own.
	singlesTimeout = time.Second
)

// Streamer is a Cluster that executes many commands of one client in their order. Core implements it.
type Streamer interface {
	// DoSome executes the first commands, reads too, and returns their results: at least one, unless
	// there is an error. The error is that of the command after them, and one of those of Do. The
	// caller sets each command's Time, and goes on with the rest.
	//
	// After Unavailable, no command without a result has been or will be applied. After Indeterminate
	// and NoMajority some may, but never one before an earlier one. After any of them, the commands
	// must not be changed.
	DoSome(ctx context.Context, commands []dems.Command) (Replies, error)
}

var _ Streamer = (*Core)(nil)

// Replies are the answers of a majority to consecutive commands.
type Replies struct {
	Results  []dems.Result
	Sequence uint64 // a log index at which all have been executed
	Agreeing int    // the least number of nodes that gave one of these answers
	Asked    int    // nodes that were asked
}

// DoOne is Streamer.DoSome for any cluster. It executes one command.
func DoOne(ctx context.Context, c Cluster, command dems.Command) (Replies, error) {
	do := c.Read
	if command.Op.Mutates() {
		do = c.Do
	}

	reply, err := do(ctx, command)
	if err != nil {
		return Replies{}, err
	}
	return Replies{[]dems.Result{reply.Result}, reply.Sequence, reply.Agreeing, reply.Asked}, nil
}

// DoSome implements Streamer. The commands that it executes are one request, and so part of one log
// entry: all are applied, in order, or none is. A stream has no other request until that is answered,
// so neither turns in the queue nor repeated proposals can reorder its commands.
func (c *Core) DoSome(ctx context.Context, commands []dems.Command) (Replies, error) {
	if len(commands) == 0 {
		return Replies{}, nil
	}

	// The gate and the low-space guard read the state that the earlier commands have left.
	view := c.members.view()
	count := batchable(commands, view.level())
	if count == 0 || view.short != "" {
		return c.doAlone(ctx, commands[0])
	}

	for {
		started, acknowledged := time.Now(), c.proposer.acknowledged.Load()
		replies, err := c.proposer.await(ctx, &request{commands: commands[:count], isStream: true})
		c.noteWrite(ctx, err, started, acknowledged)

		for i := range replies.Results {
			if isSkipped(&replies.Results[i]) {
				replies.Results, err = replies.Results[:i], nil
				break
			}
		}
		if len(replies.Results) > 0 || err != nil {
			return replies, err
		}
	}
}

// doAlone executes one command of a stream like a single request.
func (c *Core) doAlone(ctx context.Context, command dems.Command) (Replies, error) {
	replies, err := DoOne(ctx, c, command)
	if err == nil && isSkipped(&replies.Results[0]) {
		return Replies{}, &dems.Error{Code: dems.Unavailable}
	}
	return replies, err
}

// batchable returns how many of the first commands can go into a batch without further checks.
// Reads go through the log, where they see the commands before them, unless they return lists.
func batchable(commands []dems.Command, level cluster.Level) int {
	reads := 0
	for i := range commands {
		command := &commands[i]
		if cluster.LevelOfCommand(command) > level {
			return i
		}
		if command.Op.Mutates() {
			continue
		}

		reads++
		if reads > maxStreamReads || command.Op.Describe().Large || command.Op.Parameters().Has(dems.ParamLimit) {
			return i
		}
	}
	return len(commands)
}

// batchLimit returns how many commands the batch of some requests may have.
func (s *session) batchLimit(v *view, requests []*request) int {
	if slices.ContainsFunc(requests, func(r *request) bool { return !r.isStream && !r.recheck }) {
		s.lastSingle = time.Now()
	}
	if !feature.Has(v.level(), feature.LargeBatches) || time.Since(s.lastSingle) < singlesTimeout {
		return cluster.MaxBatchCommands
	}
	return cluster.MaxStreamCommands
}

// share cuts the streams among some requests so that all fit into a batch of limit commands. Every
// request keeps its first command, and streams take turns for the room that is left.
//
// It moves streams to the end, so that their results never make the nodes skip a single request.
func share(requests []*request, limit int) {
	var streams []*request
	singles, bytes := requests[:0], 0
	for _, r := range requests {
		bytes += cluster.CommandBytes(&r.commands[0])
		if r.isStream {
			streams = append(streams, r)
		} else {
			singles = append(singles, r)
		}
	}
	copy(requests[len(singles):], streams)

	room := limit - len(requests)
	for turn := 1; len(streams) > 0; turn++ {
		growing := streams[:0]
		for _, r := range streams {
			if turn == len(r.commands) {
				continue
			}

			size := cluster.CommandBytes(&r.commands[turn])
			if room == 0 || bytes+size > cluster.MaxBatchBytes {
				r.commands = r.commands[:turn]
				continue
			}
			room--
			bytes += size
			growing = append(growing, r)
		}
		streams = growing
	}
}
