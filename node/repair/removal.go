package repair

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// learnInterval is how often a node that may have been removed asks, idleLearnInterval how
	// often one that merely knows no leader does.
	fastPollInterval = 25 * time.Millisecond
	slowPollInterval = time.Second
	// silenceTimeout is how long a node that lost its data asks whether it is being replaced while
	// too few peers answer.
	silenceTimeout = 5 * time.Second
	// fastQuestions is how often in a row a node asks after learnInterval. A node in quarantine, or
	// one that cannot be spared, may wait for days.
	maxFastPolls = 400
)

// Replaced is the error with which a node stops when its incarnation was removed from the cluster.
// It holds the proof with which the data folder can be emptied.
type Replaced struct{ Removal *quorum.Removal }

func (r *Replaced) Error() string {
	return fmt.Sprintf("%s is being replaced: %v confirm that its incarnation %d was removed, so it moves its data "+
		"aside and rejoins as incarnation %d", r.Removal.ID, r.Removal.Peers, r.Removal.Incarnation, r.Removal.Next)
}

// awaitRemoval asks whether this incarnation was removed, until it was or ctx ends. Raft does not
// tell a removed follower, and the node's own log may never say so. So it asks its peers, and
// believes a majority.
func (m *Manager) awaitRemoval(ctx context.Context) {
	roundsExpecting := 0 // in a row
	for {
		// A node that was down during its replacement expects nothing. It only finds that no leader talks to it.
		isExpected := m.mayBeRemoved()
		if isExpected || m.config.Node.Leader() == "" || !m.config.Node.IsReady() {
			if hasStopped := m.stopIfRemoved(ctx); hasStopped {
				return
			}
		}

		if isExpected {
			roundsExpecting++
		} else {
			roundsExpecting = 0
		}
		interval := slowPollInterval
		if isExpected && roundsExpecting <= maxFastPolls {
			interval = fastPollInterval
		}
		if !m.removalDue.Wait(ctx, interval) {
			return
		}
	}
}

// stopIfRemoved asks the peers once. It stops the node if they prove its removal, or come from another backup.
func (m *Manager) stopIfRemoved(ctx context.Context) (hasStopped bool) {
	m.failpoint("learn")
	statuses := m.statuses(ctx)
	if err := m.config.Node.CheckBackup(statuses); err != nil {
		m.config.Node.Stop(err)
		return true
	}

	proof, err := m.proofIn(statuses)
	if err != nil {
		return false
	}
	m.failpoint("learned")
	m.config.Node.Stop(&Replaced{proof})
	return true
}

// mayBeRemoved reports whether, by this node's own state, its incarnation has to leave or has left.
func (m *Manager) mayBeRemoved() bool {
	roster := m.config.Node.Roster()
	own, known := roster.Of(m.config.ID)
	return known && (own.Condition == cluster.Convicted || own.Incarnation > m.config.Incarnation)
}

// AwaitReplacement waits until a node that lost its data has been removed. Then it stops the node
// and returns true. It returns false if the peers deny that the node is being replaced, or if too
// few have answered for silenceTimeout.
func (m *Manager) AwaitReplacement(ctx context.Context) bool {
	lastClaim := time.Now()
	for {
		statuses := m.statuses(ctx)
		if proof, err := m.proofIn(statuses); err == nil {
			m.config.Node.Stop(&Replaced{proof})
			return true
		}
		nodes := m.electorate(statuses)
		maps.DeleteFunc(statuses, func(id cluster.NodeID, _ cluster.NodeStatus) bool {
			return !slices.Contains(nodes, id)
		})
		replacing, denied := quorum.BeingReplaced(m.config.ID, len(nodes)-1, statuses)
		if replacing {
			lastClaim = time.Now()
		} else if denied || time.Since(lastClaim) > silenceTimeout {
			return false
		}
		if !wait.For(ctx, fastPollInterval) {
			return false
		}
	}
}

// HasSuccessor reports whether a peer knows of a later incarnation of this node.
func (m *Manager) HasSuccessor(ctx context.Context) bool {
	for _, status := range m.statuses(ctx) {
		roster := quorum.Roster{MemberStatuses: status.MemberStatuses}
		if own, known := roster.Of(m.config.ID); known && own.Incarnation > m.config.Incarnation {
			return true
		}
	}
	return false
}

// proofIn returns what the peers' statuses prove.
func (m *Manager) proofIn(statuses map[cluster.NodeID]cluster.NodeStatus) (*quorum.Removal, error) {
	nodes := m.electorate(statuses)
	return quorum.ProveRemoval(m.config.ID, m.config.Incarnation, nodes, statuses)
}
