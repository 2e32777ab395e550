package frontend

import (
	"context"

	"dems"
)

// Streamer is a Cluster that can execute a batch stream: many commands from one client, in order. Core implements it.
type Streamer interface {
	// DoSome executes a prefix of commands, which may include reads, and returns their results. There is at least one
	// result, unless there is an error. The error belongs to the first command without a result, and is one of those of
	// Do. The caller sets each command's Time, and calls DoSome again for the remaining commands.
	//
	// After Unavailable, no command without a result has been or will be applied. After Indeterminate or NoMajority,
	// some of them may be applied, but never out of order. After any of these errors, the caller must not modify
	// commands, because a batch may still refer to them.
	DoSome(ctx context.Context, commands []dems.Command) (Replies, error)
}

var _ Streamer = (*Core)(nil)

// Replies are the results that a majority of the nodes returned for consecutive commands.
type Replies struct {
	Results  []dems.Result
	Sequence uint64 // a log index at which all have been executed
	Agreeing int    // the lowest number of nodes that agreed on any of the results
	Asked    int    // nodes that were asked
}

// DoOne executes command, and returns its result in the form of Streamer.DoSome. It serves as a fallback for a Cluster
// that is not a Streamer.
func DoOne(ctx context.Context, c Cluster, command dems.Command) (Replies, error) {
	return doOne(ctx, c, command)
}

// executor is the part of a Cluster that executes single commands.
type executor interface {
	Do(ctx context.Context, command dems.Command) (Reply, error)
	Read(ctx context.Context, command dems.Command) (Reply, error)
}

func doOne(ctx context.Context, c executor, command dems.Command) (Replies, error) {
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

// DoSome implements Streamer.
func (c *Core) DoSome(ctx context.Context, commands []dems.Command) (Replies, error) {
	return c.guard.DoSome(ctx, commands)
}
