package repair

import (
	"context"

	"dems/cluster"
	"dems/quorum"
)

// stuckRounds is how many rounds of watchHealth must find a member stuck before it is convicted. If all nodes were held
// up by the same thing, such as a slow entry or the decision to skip a command that triggers a bug, they don't get past
// it at the same moment. The last one must not be convicted for that.
const stuckRounds = 8

// lag is what the leader remembers about a stuck member until that member has caught up. It is kept when the member
// restarts.
type lag struct {
	rounds      int  // how many rounds have found the member stuck
	isCompacted bool // the leader has already called compactLog for this member
}

// replaceStuck convicts the members that cannot get past an entry, if the cluster can do without them. The conviction
// comes after that entry in the log. So only nodes that have got past the entry can apply the conviction and confirm
// the removal, and a bug that stops all nodes removes none.
//
// reached is an index that this node applied at least one round ago. Only members that are still behind it are asked
// whether they are stuck. replaceStuck updates lags.
func (m *Manager) replaceStuck(
	ctx context.Context, statuses map[cluster.NodeID]cluster.NodeStatus, reached uint64, lags map[cluster.NodeID]lag,
) {
	roster := m.config.Node.Roster()
	for _, member := range roster.Members {
		status, answers := statuses[member.ID]
		if !answers {
			continue
		}
		hasCaughtUp := status.Applied >= reached
		isBeingReplaced := status.Incarnation != member.Incarnation || roster.IsConvicted(member.ID)
		if hasCaughtUp || isBeingReplaced {
			delete(lags, member.ID)
			continue
		}

		// A member that is only waiting for its peers' decision to skip a command (a refusal) is not faulty. The order
		// of the two checks matters, because the member may get that decision and continue in between. It then isn't
		// stuck at the second check. In the opposite order, it would appear stuck and not waiting, and could be
		// convicted.
		if m.mayAwaitRefusal(ctx, member.ID, quorum.VotersOf(roster.Members)) || !m.isStuck(ctx, member.ID) {
			continue
		}

		known := lags[member.ID]
		known.rounds++
		switch {
		case known.rounds < stuckRounds: // it may still get past the entry
		case m.view(ctx, &roster).CannotSpare(member.ID, false) != "": // the cluster cannot do without it
		case !known.isCompacted: // compacting takes time, so check in the next round that the member is still stuck
			m.compactLog(member.ID)
			known.isCompacted = true
		default:
			who := cluster.Incarnation{Node: member.ID, Number: member.Incarnation}
			m.convict(ctx, who, "it is stuck at an entry that the majority has applied")
		}
		lags[member.ID] = known
	}
}

// isStuck reports whether the node id says that it cannot get past an entry.
func (m *Manager) isStuck(ctx context.Context, id cluster.NodeID) bool {
	peer := m.peer(id)
	if peer == nil {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	health, _ := peer.Health(ctx) // a node that doesn't respond doesn't count as stuck
	return cluster.NewProblems(health.Problems...).Has(cluster.Stuck)
}

// compactLog compacts this node's Raft log, so that the next incarnation of the stuck node id catches up from a
// snapshot. Otherwise it would have to apply the entry at which it got stuck again.
func (m *Manager) compactLog(id cluster.NodeID) {
	if err := m.config.Node.Compact(); err != nil {
		m.logger.Info("the Raft log could not be compacted, so the stuck node may get stuck again after its replacement",
			"of", id, "error", err)
	}
}

// convict convicts who without verdicts, for a fault that it has reported itself. After a failure, the next round tries again.
func (m *Manager) convict(ctx context.Context, who cluster.Incarnation, cause string) {
	err := m.record(ctx, cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{
		Node: who.Node, Incarnation: who.Number, By: string(m.config.ID), Automatic: true, Time: m.Now(), Cause: cause,
	}})
	if err != nil {
		m.logger.Debug("a faulty node is not convicted yet", "of", who.Node, "error", err)
	}
}
