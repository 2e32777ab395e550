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

// undialledChecks is how many consecutive checks, one per contactInterval, must find that the peers have not dialled
// this node before it reacts. Peers redial at least once a second. The node counts checks instead of measuring time,
// because a process that was paused has lost its connections, and its peers have had no chance to reconnect yet.
const undialledChecks = 4

// WatchCallers logs a warning while this node can reach its peers but they cannot reach it, for example because it runs
// at an address that the cluster does not know. It returns when ctx ends.
//
// Such a node can win an election, because Raft's responses arrive on the connections that the node has dialled. No
// other server could then propose anything, not even the change of its address. WatchCallers therefore also transfers
// leadership.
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
			_ = c.HandOver(ctx, c.Manager.Successor(ctx)) // after a failure, the next check tries again
		}
	})
}

// whileUndialled calls isUndialled every contactInterval until ctx ends. It calls react whenever the last
// undialledChecks calls have all returned true.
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

// isDialled reports whether this node and the nodes that have dialled it form a majority of the voters.
func (c *Contact) isDialled() bool {
	callers := slices.Collect(maps.Keys(c.Endpoint.CallingNodes()))
	return c.State.Voters().IsMajority(append(callers, c.Flags.Self))
}

// reachesMajority reports whether this node is the leader, or forms a majority of voters with the peers that respond
// now. Peers that are empty, or that consider this node removed, do not count: they are not expected to dial it.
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
