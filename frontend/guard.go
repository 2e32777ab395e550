package frontend

import (
	"context"
	"slices"
	"sync/atomic"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/writes"
)

// guard keeps commands from the log that the cluster's level or the nodes' space does not allow.
type guard struct {
	members *members.Tracker
	reads   guardReads
	writes  guardWrites

	streamed atomic.Uint64 // commands
}

// pollAfter is after how many streamed commands the nodes are polled. Within the usual interval, a stream could use up
// the reserve of a small machine.
const pollAfter = 4096

type guardReads interface {
	Read(ctx context.Context, command dems.Command) (members.Reply, error)
	RequireLevel(ctx context.Context, level cluster.Level) error
	Rehearse(ctx context.Context, commands []dems.Command) int
}

type guardWrites interface {
	Do(ctx context.Context, command dems.Command) (members.Reply, error)
	DoSome(ctx context.Context, commands []dems.Command) (writes.Replies, error)
}

// Do is Cluster.Do. While a majority of the nodes has nearly no disk or memory left, nothing
// is added to the state, so everything else can go on. Every ordered command makes the city logs
// longer, refused ones too. So when the disk for them runs short as well, only commands that remove
// something are ordered.
func (g *guard) Do(ctx context.Context, command dems.Command) (Reply, error) {
	if err := g.reads.RequireLevel(ctx, cluster.LevelOfCommand(&command)); err != nil {
		return Reply{}, err
	}

	// The nodes would not acknowledge the command. Until its deadline, it would hold up the ordered read that a backup
	// needs, and a backup is the only way to save the data then.
	view := g.members.View()
	if view.LacksIntactMajority() && command.Op.Mutates() {
		return Reply{}, dems.Errorf(dems.Unavailable,
			"The nodes' data files were deleted, so nothing can be changed. Ask an operator for help.")
	}

	short := view.Short
	if short != "" && g.adds(ctx, command) || short == cluster.LogDisk && !g.removes(ctx, command) {
		return Reply{}, dems.Errorf(dems.Unavailable,
			"The nodes have almost no %s left, so nothing can be added. Ask an operator for help, or remove something.", short)
	}

	reply, err := g.writes.Do(ctx, command)
	return Reply(reply), err
}

// adds reports whether a command can make the state grow. An effect that is not known counts as growth.
func (g *guard) adds(ctx context.Context, command dems.Command) bool {
	switch command.Op.Describe().Effect {
	case dems.Reads, dems.Changes, dems.Removes:
		return false
	case dems.AddsOrChanges:
		if command.Op.Describe().Lookup == 0 {
			return true
		}

		// A user who may not look may not add either, and gets that refusal from the nodes.
		reply, err := g.Read(ctx, command.Lookup())
		switch code := reply.Result.Code; {
		case err != nil:
		case code == dems.ForbiddenRole, code == dems.ForbiddenCustomer:
			return false
		case code == dems.OK:
			return enlarges(command.OrderItems(), reply.Result.Order)
		}
	}
	return true
}

// enlarges reports whether some items have more seats than an order. The order is nil for other operations.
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

// removes reports whether a command takes something out of the state.
func (g *guard) removes(ctx context.Context, command dems.Command) bool {
	if command.Op.Describe().Effect != dems.Removes {
		return false
	}

	reply, err := g.Read(ctx, command.Lookup())
	if err != nil {
		return false
	}

	result := &reply.Result
	switch command.Op {
	case dems.ReleaseHold:
		isReleased := func(h dems.Hold) bool { return h.Event == command.Event && h.OrderID == "" }
		return slices.ContainsFunc(result.Holds, isReleased)
	case dems.CancelOrder:
		return result.Order != nil && (!command.OnlyHeld || result.Order.State == dems.Held)
	case dems.LeaveWaitlist:
		return slices.ContainsFunc(result.Waits, func(w dems.Wait) bool { return w.Event == command.Event })
	}

	found := result.Code == dems.OK || result.Code == dems.AmbiguousEventType
	return found && (command.Bookings != dems.Refuse || result.Event.Booked+result.Event.Held == 0)
}

// Read is Cluster.Read.
func (g *guard) Read(ctx context.Context, command dems.Command) (Reply, error) {
	reply, err := g.reads.Read(ctx, command)
	return Reply(reply), err
}

// DoSome is Streamer.DoSome.
func (g *guard) DoSome(ctx context.Context, commands []dems.Command) (Replies, error) {
	if len(commands) == 0 {
		return Replies{}, nil
	}

	// The gate and the low-space guard read the state that the earlier commands have left.
	view := g.members.View()
	count := writes.Batchable(commands, view.Level())
	isRestricted := view.Short != "" || view.LacksIntactMajority()
	if !isRestricted {
		count = g.reads.Rehearse(ctx, commands[:count])
	}
	if count == 0 || isRestricted {
		return g.doAlone(ctx, commands[0])
	}

	if g.streamed.Add(uint64(count))%pollAfter < uint64(count) {
		g.members.Refresh()
	}

	replies, err := g.writes.DoSome(ctx, commands[:count])
	return Replies(replies), err
}

// doAlone executes one command of a stream like a single request.
func (g *guard) doAlone(ctx context.Context, command dems.Command) (Replies, error) {
	replies, err := doOne(ctx, g, command)
	if err == nil && writes.IsSkipped(&replies.Results[0]) {
		return Replies{}, &dems.Error{Code: dems.Unavailable}
	}
	return replies, err
}
