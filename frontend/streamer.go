package frontend

import (
	"context"

	"dems"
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
