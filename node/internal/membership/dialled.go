package membership

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/wait"
	"dems/quorum"
)

// undialledChecks is how many looks in a row, one every contactInterval, must find that its peers have not
// dialled a node. They try at least once a second. Looks are counted instead of time, because a process
// that was paused has lost its connections, and its peers have had no chance to make new ones.
const undialledChecks = 4

// WatchCallers notices, until ctx ends, that this node reaches its peers while they do not find it: it
// runs at an address that the cluster does not know. Such a node can win an election, because Raft
// answers on the connections that it dials. Nobody could then propose anything, not even its move, so
// it hands over.
func (c *Contact) WatchCallers(ctx context.Context) {
	var undialled condition.Condition
	check := func(ctx context.Context) bool {
		isUndialled := c.isUndialled(ctx)
		if !isUndialled && c.isDialled() {
			undialled.Clear(c.Logger, "the other nodes can reach this node again")
		}
		return isUndialled
	}

	whileUndialled(ctx, check, func() {
		topology := c.Peers.Topology()
		undialled.Report(c.Logger, slog.LevelWarn, "this node can reach its peers, but they cannot reach it; open its UDP "+
			"port, and if its address has changed, run demsctl cluster move", "listens", c.Endpoint.Addr(),
			"dialled", cmp.Or(topology.Site(c.Flags.Self).Address, c.Flags.Peers[c.Flags.Self]))
		if c.Raft.Member().IsLeader() {
			_ = c.HandOver(ctx, c.Manager.Successor(ctx)) // it is tried again
		}
	})
}

// whileUndialled looks until ctx ends, and calls react whenever the last undialledChecks looks all said so.
func whileUndialled(ctx context.Context, isUndialled func(context.Context) bool, react func()) {
	checks := 0
	for wait.For(ctx, contactInterval) {
		if !isUndialled(ctx) {
			checks = 0
			continue
		}

		checks++
		if checks >= undialledChecks {
			react()
		}
	}
}

// isUndialled reports whether this node reaches a majority, and no majority has dialled it.
func (c *Contact) isUndialled(ctx context.Context) bool {
	return !c.isDialled() && c.reachesMajority(ctx, c.State.Voters())
}

// isDialled reports whether this node and those that have dialled it are a majority.
func (c *Contact) isDialled() bool {
	callers := slices.Collect(maps.Keys(c.Endpoint.CallingNodes()))
	return c.State.Voters().IsMajority(append(callers, c.Flags.Self))
}

// reachesMajority reports whether this node leads, or a majority that runs Raft answers it now.
func (c *Contact) reachesMajority(ctx context.Context, voters quorum.Voters) bool {
	if c.Raft.Member().IsLeader() {
		return true
	}

	reached := []cluster.NodeID{c.Flags.Self}
	for id, status := range c.Manager.View(ctx).Statuses {
		if !status.Fresh && status.Topology.Site(c.Flags.Self).Phase != cluster.Removed {
			reached = append(reached, id)
		}
	}
	return voters.IsMajority(reached)
}
