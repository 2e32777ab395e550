package repair

import (
	"context"
	"maps"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/internal/wait"
	"dems/quorum"
)

// A node whose audit fails may still vote like the others, so no verdict would convict it. The leader does, but only
// once it knows that the others don't have the same fault. That takes three steps:
//
//  1. The node reports a failed audit. No other node can say that for it.
//  2. A majority of all voters passes the same audit, begun later, at that index or a higher one.
//  3. The node still fails at the index of those audits or a higher one. Otherwise all nodes may have been broken until
//     some entry repaired them, as when an operator raises the capacity of an oversold event.

// failedAudit is what the leader remembers about a voter for as long as its audits fail.
type failedAudit struct {
	first    cluster.Audit
	learned  time.Time // when the leader learned of first
	passedBy uint64    // the index by which a majority has passed since; 0 before step 2
}

// auditRound has the last audits of the voters that responded in their current incarnation.
type auditRound struct {
	voters      quorum.Voters
	audits      map[cluster.Incarnation]cluster.Audit
	asked, done time.Time // before the first request, and after the last response
}

// failedAudits has the voters whose audits fail.
type failedAudits map[cluster.Incarnation]*failedAudit

// update takes round into account, and returns the voters for which all three steps are complete.
func (f failedAudits) update(round *auditRound) (brokenAlone []cluster.Incarnation) {
	maps.DeleteFunc(f, func(who cluster.Incarnation, _ *failedAudit) bool { return !slices.Contains(round.voters, who) })

	for _, who := range round.voters {
		last, hasResponded := round.audits[who]
		switch known := f[who]; {
		case !hasResponded: // silence neither convicts nor clears it
		case !last.HasFailed:
			delete(f, who)
		case known == nil || known.first.Revision != last.Revision:
			f[who] = &failedAudit{first: last, learned: round.done}
		default:
			known.countPasses(round)
			if known.passedBy != 0 && last.Index >= known.passedBy {
				brokenAlone = append(brokenAlone, who)
			}
		}
	}
	return brokenAlone
}

// countPasses updates f.passedBy.
func (f *failedAudit) countPasses(round *auditRound) {
	var indexes []uint64
	for _, audit := range round.audits {
		// In an idle cluster, an audit from before the damage has the same index. Counting the age from the request makes
		// an audit seem older than it is, and never newer.
		isLater := !round.asked.Add(-audit.Age).Before(f.learned)
		if !audit.HasFailed && audit.Revision == f.first.Revision && audit.Index >= f.first.Index && isLater {
			indexes = append(indexes, audit.Index)
		}
	}

	majority := round.voters.Majority()
	if len(indexes) < majority {
		f.passedBy = 0
		return
	}

	// The lowest index is kept. In a busy cluster, step 3 might otherwise never catch up with the others' newest audits.
	slices.Sort(indexes)
	if index := indexes[majority-1]; f.passedBy == 0 || index < f.passedBy {
		f.passedBy = index
	}
}

// replaceBroken convicts the voters that are alone in failing their audits, while this node leads and until ctx ends.
// That includes this node, which then hands its leadership over.
func (m *Manager) replaceBroken(ctx context.Context) {
	failed := failedAudits{}
	for wait.For(ctx, healthInterval) {
		if !m.config.Node.IsLeader() || !m.config.Node.IsReady() {
			clear(failed)
			continue
		}

		roster := m.config.Node.Roster()
		for _, who := range failed.update(m.askForAudits(ctx, quorum.VotersOf(roster.Members))) {
			if !roster.IsConvicted(who.Node) && m.view(ctx, &roster).CannotSpare(who.Node, false) == "" {
				m.convict(ctx, who, "its data has failed an audit that a majority of the nodes has passed")
			}
		}
	}
}

func (m *Manager) askForAudits(ctx context.Context, voters quorum.Voters) *auditRound {
	round := &auditRound{voters: voters, audits: map[cluster.Incarnation]cluster.Audit{}, asked: time.Now()}
	auditOf := func(ctx context.Context, who cluster.Incarnation) cluster.Audit {
		audit, _ := m.lastAudit(ctx, who.Node) // after an error it has no incarnation, so the loop below drops it
		return audit
	}
	for who, audit := range ask.All(ctx, voters, auditOf) {
		if audit.Incarnation == who.Number {
			round.audits[who] = audit
		}
	}
	round.done = time.Now()
	return round
}

// lastAudit returns the last audit of the node id. It is zero if id is not a peer.
func (m *Manager) lastAudit(ctx context.Context, id cluster.NodeID) (cluster.Audit, error) {
	auditor := m.peer(id)
	if auditor == nil {
		return cluster.Audit{}, nil
	}

	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return auditor.LastAudit(ctx)
}

// mayBeBroken reports whether the node id has failed its last audit, or doesn't say. Its conviction must not lapse then,
// however right its votes are.
func (m *Manager) mayBeBroken(ctx context.Context, id cluster.NodeID) bool {
	audit, err := m.lastAudit(ctx, id)
	return err != nil || audit.HasFailed
}
