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

// stuckRounds is in how many rounds in a row a member has to be stuck alone. Nodes that have waited for the same
// thing, such as a slow entry or a note, do not get past it at the same moment.
const stuckRounds = 8

// replaceStuck convicts the members that cannot get past an entry, if the others can do without them. The conviction
// follows that entry in the log. So only nodes that have got past it apply the conviction, and confirm the removal.
//
// It asks only those that are behind reached, an index which this node had a while ago. It takes the number of rounds
// for which each has been stuck, and returns those numbers after this one.
func (m *Manager) replaceStuck(
	ctx context.Context, statuses map[cluster.NodeID]cluster.NodeStatus, reached uint64, before map[cluster.NodeID]int,
) map[cluster.NodeID]int {
	roster, rounds := m.config.Node.Roster(), map[cluster.NodeID]int{}
	for _, member := range roster.Members {
		status, answers := statuses[member.ID]
		isBehind := answers && status.Applied < reached && status.Incarnation == member.Incarnation
		if !isBehind || roster.IsConvicted(member.ID) {
			continue
		}

		// In this order, a node that adopts a refusal between the two questions is no longer stuck at the second.
		if m.mayAwaitRefusal(ctx, member.ID, quorum.VotersOf(roster.Members)) || !m.isStuck(ctx, member.ID) {
			continue
		}
		if rounds[member.ID] = before[member.ID] + 1; rounds[member.ID] >= stuckRounds {
			m.convictStuck(ctx, &roster, &member)
		}
	}
	return rounds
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

func (m *Manager) convictStuck(ctx context.Context, roster *quorum.Roster, member *cluster.Member) {
	if m.view(ctx, roster).CannotSpare(member.ID, false) != "" {
		return
	}

	// The next incarnation must get a snapshot, or it would meet the entry again.
	if log, ok := m.config.Node.(compactor); ok {
		if err := log.Compact(); err != nil {
			m.logger.Info("the log keeps the entry at which a node is stuck", "of", member.ID, "error", err)
		}
	}

	if !m.isStuck(ctx, member.ID) { // a snapshot takes time
		return
	}

	err := m.record(ctx, cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{
		Node: member.ID, Incarnation: member.Incarnation, By: string(m.config.ID), Automatic: true, Time: m.Now(),
		Cause: "it is stuck at an entry that the majority has applied",
	}})
	if err != nil {
		m.logger.Debug("a stuck node is not convicted yet", "of", member.ID, "error", err)
	}
}
