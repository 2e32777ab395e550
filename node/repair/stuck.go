package repair

import (
	"context"

	"dems/cluster"
	"dems/quorum"
)

// compactor is a Node that can cut its Raft log.
type compactor interface {
	Compact() error
}

// stuckRounds is in how many rounds a member has to be stuck alone. Nodes that have waited for the same thing, such as
// a slow entry or a note, do not get past it at the same moment.
const stuckRounds = 8

// lag is what the leader knows of a member until that has caught up. It outlasts the member's restarts.
type lag struct {
	rounds      int  // in which the member was stuck
	isCompacted bool // the leader has cut its log since
}

// replaceStuck convicts the members that cannot get past an entry, if the others can do without them. The conviction
// follows that entry in the log. So only nodes that have got past it apply the conviction, and confirm the removal.
//
// It asks only those that are behind reached, an index which this node had a while ago. It keeps lags current.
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

		// In this order, a node that adopts a refusal between the two questions is no longer stuck at the second.
		if m.mayAwaitRefusal(ctx, member.ID, quorum.VotersOf(roster.Members)) || !m.isStuck(ctx, member.ID) {
			continue
		}

		known := lags[member.ID]
		known.rounds++
		switch {
		case known.rounds < stuckRounds: // it may still get past the entry
		case m.view(ctx, &roster).CannotSpare(member.ID, false) != "": // the others cannot do without it
		case !known.isCompacted: // that takes time, so the next round asks the member again
			m.compactLog(member.ID)
			known.isCompacted = true
		default:
			m.convictStuck(ctx, &member)
		}
		lags[member.ID] = known
	}
}

func (m *Manager) isStuck(ctx context.Context, id cluster.NodeID) bool {
	reporter, reports := m.peer(id).(cluster.HealthReporter)
	if !reports {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	health, _ := reporter.Health(ctx) // without an answer, it has no problems
	return cluster.NewProblems(health.Problems...).Has(cluster.Stuck)
}

// cutLog has the next incarnation of the node id get a snapshot. It would meet the entry again otherwise.
func (m *Manager) compactLog(id cluster.NodeID) {
	if log, ok := m.config.Node.(compactor); ok {
		if err := log.Compact(); err != nil {
			m.logger.Info("the Raft log could not be compacted, so the stuck node may get stuck again after its replacement",
				"of", id, "error", err)
		}
	}
}

func (m *Manager) convictStuck(ctx context.Context, member *cluster.Member) {
	err := m.record(ctx, cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{
		Node: member.ID, Incarnation: member.Incarnation, By: string(m.config.ID), Automatic: true, Time: m.Now(),
		Cause: "it is stuck at an entry that the majority has applied",
	}})
	if err != nil {
		m.logger.Debug("a stuck node is not convicted yet", "of", member.ID, "error", err)
	}
}
