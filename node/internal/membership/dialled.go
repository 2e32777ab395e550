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

// undialledChecks is how many consecutive checks, one per searchInterval, must find that the peers have not dialled
// this node before it reacts. Peers redial at least once a second. The node counts checks instead of measuring time,
// because a process that was paused has lost its connections, and its peers have had no chance to reconnect yet.
const undialledChecks = 4

// WatchCallers logs a warning while this node can reach its peers but they cannot reach it, for example because it runs
// at an address that the cluster does not know. It returns when ctx ends.
//
// Such a node can win an election, because Raft's responses arrive on the connections that the node has dialled. No
// other server could then propose anything, not even the change of its address. WatchCallers therefore also transfers
// leadership.
func (m *Monitor) WatchCallers(ctx context.Context) {
	var undialled condition.Condition
	check := func(ctx context.Context) bool {
		isUndialled := m.isUndialled(ctx)
		if !isUndialled && m.isDialled() {
			undialled.Clear(m.Logger, "the other nodes can reach this node again")
		}
		return isUndialled
	}

	whileUndialled(ctx, check, func() {
		topology := m.Peers.Topology()
		undialled.Report(m.Logger, slog.LevelWarn, "this node can reach its peers, but they cannot reach it; open its UDP "+
			"port, and if its address has changed, run demsctl cluster move", "listens", m.Endpoint.Addr(),
			"dialled", cmp.Or(topology.Site(m.Flags.Self).Address, m.Flags.Peers[m.Flags.Self]))
		if m.Raft.Member().IsLeader() {
			_ = m.HandOver(ctx, m.Manager.Successor(ctx)) // after a failure, the next check tries again
		}
	})
}

// whileUndialled calls isUndialled every searchInterval until ctx ends. It calls react whenever the last
// undialledChecks calls have all returned true.
func whileUndialled(ctx context.Context, isUndialled func(context.Context) bool, react func()) {
	checks := 0
	for wait.For(ctx, searchInterval) {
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
func (m *Monitor) isUndialled(ctx context.Context) bool {
	return !m.isDialled() && m.reachesMajority(ctx, m.State.Voters())
}

// isDialled reports whether this node and the nodes that have dialled it form a majority of the voters.
func (m *Monitor) isDialled() bool {
	callers := slices.Collect(maps.Keys(m.Endpoint.CallingNodes()))
	return m.State.Voters().IsMajority(append(callers, m.Flags.Self))
}

// reachesMajority reports whether this node forms a majority of voters with the peers that respond now. Peers that are
// empty, or that consider this node removed, do not count: they are not expected to dial it.
func (m *Monitor) reachesMajority(ctx context.Context, voters quorum.Voters) bool {
	if m.Raft.Member().IsLeader() && !m.ToleratesPauses {
		return true // without a majority, it would have stepped down since the last check
	}

	reached := []cluster.NodeID{m.Flags.Self}
	for id, status := range m.Manager.View(ctx).Statuses {
		if !status.Fresh && status.Topology.Site(m.Flags.Self).Phase != cluster.Removed {
			reached = append(reached, id)
		}
	}
	return voters.IsMajority(reached)
}
