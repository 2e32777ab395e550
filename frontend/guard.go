package frontend

import (
	"context"
	"errors"
	"sync/atomic"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/reads"
	"dems/frontend/internal/removal"
	"dems/frontend/internal/writes"
)

// guard rejects writes before they are proposed if the cluster's feature level is too low for them, or if the nodes
// cannot store them.
type guard struct {
	members *members.Tracker
	level   *members.LevelGate
	reads   guardReads
	writes  guardWrites

	streamed atomic.Uint64 // counts the commands that DoSome has batched; see pollAfter
}

// pollAfter is the number of commands from batch streams after which the nodes are polled early. The polls show whether
// the nodes are running out of space. Between two regular polls, a fast stream could use up the whole reserve of disk
// or memory on a small server.
const pollAfter = 4096

// guardReads is the part of reads.Reader that the guard uses.
type guardReads interface {
	Read(ctx context.Context, command dems.Command) (Reply, error)
	ReadSome(ctx context.Context, commands []dems.Command) ([]Reply, error)
}

// guardWrites is the part of writes.Proposer that the guard uses.
type guardWrites interface {
	Do(ctx context.Context, command dems.Command) (Reply, error)
	DoSome(ctx context.Context, commands []dems.Command) (Replies, error)
}

// Do implements Core.Do.
//
// While a majority of the nodes is nearly out of disk or memory, it rejects commands that would make the state grow, so
// that all other requests continue to work. But every command in the log also makes the city logs longer, even if the
// nodes reject it. So if the disk is too full even for that (cluster.LogDisk), Do allows only commands that remove
// something.
func (g *guard) Do(ctx context.Context, command dems.Command) (Reply, error) {
	if !command.Op.Mutates() {
		return g.reads.Read(ctx, command)
	}
	err := g.level.Admit(ctx, &command)
	if command.ChecksHolder() && errors.Is(err, dems.UpgradeRequired) {
		return g.cancelForHolder(ctx, command)
	}
	if err != nil {
		return Reply{}, err
	}

	// If too many nodes have had their Raft log deleted, they cannot acknowledge a write. It would be retried until its
	// deadline, and block the batches behind it. One of those may be the read with which a backup starts, and a backup
	// is the only way to save the data in this situation.
	view := g.members.View()
	if view.LacksIntactMajority() {
		return Reply{}, dems.Errorf(dems.Unavailable,
			"The nodes' data files were deleted, so nothing can be changed. Ask an operator for help.")
	}

	// short is the resource that the nodes are nearly out of, or "".
	short := view.Short
	if short != "" && g.adds(ctx, command) || short == cluster.LogDisk && !g.removes(ctx, command) {
		return Reply{}, dems.Errorf(dems.Unavailable,
			"The nodes have almost no %s left, so nothing can be added. Ask an operator for help, or remove something.", short)
	}

	return g.writes.Do(ctx, command)
}

// adds reports whether command can make the state grow. If in doubt, it reports true.
func (g *guard) adds(ctx context.Context, command dems.Command) bool {
	switch command.Op.Describe().Effect {
	case dems.Reads, dems.Changes, dems.Removes:
		return false
	case dems.AddsOrChanges:
		if command.Op.Describe().Lookup == 0 {
			return true
		}

		// The command either creates something or updates it, and a read shows which. A user who may not read the
		// record may not create it either. Such a command is let through, so that the user gets the nodes' permission
		// error.
		reply, err := g.reads.Read(ctx, command.Lookup())
		switch code := reply.Result.Code; {
		case err != nil: // it is unknown whether the record exists
		case code == dems.ForbiddenRole, code == dems.ForbiddenCustomer:
			return false
		case code == dems.OK:
			return enlarges(command.OrderItems(), reply.Result.Order)
		}
	}
	return true
}

// enlarges reports whether items, the new contents of order, have more seats than order has now. order is nil if the
// command is not about an order.
func enlarges(items []dems.Item, order *dems.Order) bool {
	if order == nil {
		return false
	}

	more := 0
	for _, item := range items {
		more += int(item.Seats)
	}
	for _, item := range order.Items {
		more -= int(item.Seats)
	}
	return more > 0
}

// removes reports whether command would remove something from the state. It reads the state to find out, because a
// removal that the nodes reject would only make the city logs longer.
func (g *guard) removes(ctx context.Context, command dems.Command) bool {
	if command.Op.Describe().Effect != dems.Removes {
		return false
	}
	if command.Op.IsInternal() { // it never reaches the city logs
		return true
	}

	reply, err := g.reads.Read(ctx, command.Lookup())
	return err == nil && removal.IsFound(&command, &reply.Result)
}

// DoSome implements Core.DoSome.
func (g *guard) DoSome(ctx context.Context, commands []dems.Command) (Replies, error) {
	if len(commands) == 0 {
		return Replies{}, nil
	}
	if err := g.level.RequireFloor(ctx); err != nil {
		return Replies{}, err
	}

	view := g.members.View()
	if count := reads.Concurrent(commands, view.Level()); count > 0 {
		return g.readSome(ctx, commands[:count])
	}

	// A command that needs one of the checks in Do is executed alone, because those checks have to see the state that
	// the earlier commands have left. So is a read that can return a long list.
	count := writes.Batchable(commands, view.Level())
	isRestricted := view.Short != "" || view.LacksIntactMajority()
	if count == 0 || isRestricted {
		return g.doAlone(ctx, commands[0])
	}

	if g.streamed.Add(uint64(count))%pollAfter < uint64(count) { // the counter has passed a multiple of pollAfter
		g.members.Refresh()
	}

	return g.writes.DoSome(ctx, commands[:count])
}

// readSome is DoSome for consecutive reads.
func (g *guard) readSome(ctx context.Context, commands []dems.Command) (Replies, error) {
	each, err := g.reads.ReadSome(ctx, commands)
	if err != nil {
		return Replies{}, err
	}

	replies := Replies{Agreeing: each[0].Agreeing, Asked: each[0].Asked}
	for _, reply := range each {
		reply.Result.Sequence = reply.Sequence
		replies.Results = append(replies.Results, reply.Result)
		replies.Sequence = reply.Sequence
		replies.Agreeing = min(replies.Agreeing, reply.Agreeing)
	}
	return replies, nil
}

// doAlone executes one command of a batch stream as if it were a separate request.
func (g *guard) doAlone(ctx context.Context, command dems.Command) (Replies, error) {
	reply, err := g.Do(ctx, command)
	if err != nil {
		return Replies{}, err
	}
	if writes.IsSkipped(&reply.Result) {
		// The nodes did not execute the command. DoSome reports that as an error, not as a result.
		return Replies{}, &dems.Error{Code: dems.Unavailable}
	}
	return Replies{Results: []dems.Result{reply.Result}, Sequence: reply.Sequence, Agreeing: reply.Agreeing, Asked: reply.Asked}, nil
}
