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
	// fastPollInterval is how often a node that expects its removal asks its peers about it. slowPollInterval is how
	// often a node asks that merely has no leader or is not ready.
	fastPollInterval = 25 * time.Millisecond
	slowPollInterval = time.Second
	// silenceTimeout is how long AwaitReplacement keeps asking while too few peers respond.
	silenceTimeout = 5 * time.Second
	// maxFastPolls is how many times in a row a node asks at fastPollInterval before it slows down. A node that is
	// quarantined, or that the cluster cannot do without, may wait for days.
	maxFastPolls = 400
)

// Replaced is the error with which a node stops when its incarnation was removed from the cluster. It holds the proof
// that is required to empty the data directory.
type Replaced struct{ Removal *quorum.Removal }

func (r *Replaced) Error() string {
	return fmt.Sprintf("%s is being replaced: %v confirm that its incarnation %d was removed, so it moves its data "+
		"aside and rejoins as incarnation %d", r.Removal.ID, r.Removal.Peers, r.Removal.Incarnation, r.Removal.Next)
}

// awaitRemoval stops the node once this incarnation has been removed from the cluster. It runs until then, or until ctx
// ends. Raft does not notify a removed follower, and the removal may never reach its log. So the node asks its peers,
// and believes a majority.
func (m *Manager) awaitRemoval(ctx context.Context) {
	roundsExpecting := 0 // consecutive rounds in which the node has expected its removal
	for {
		// A node that was down during its replacement doesn't expect its removal. All it notices is that it has no
		// leader, or never becomes ready, so it asks in those cases too.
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

// stopIfRemoved asks the peers once for their status. It stops the node if they prove its removal, or if a majority was
// restored from a different backup.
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

// mayBeRemoved reports whether this node's own state shows that its incarnation is convicted, or has been superseded.
func (m *Manager) mayBeRemoved() bool {
	roster := m.config.Node.Roster()
	own, known := roster.Of(m.config.ID)
	return known && (own.Condition == cluster.Convicted || own.Incarnation > m.config.Incarnation)
}

// AwaitReplacement is for a node that has lost its data. It waits until the peers prove that the node was removed, and
// then stops the node with Replaced and returns true. It returns false if the peers deny that the node is being
// replaced, if too few have responded for silenceTimeout, or if ctx ends.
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

// proofIn returns the proof that this incarnation was removed, or an error if the peers' statuses don't prove that.
func (m *Manager) proofIn(statuses map[cluster.NodeID]cluster.NodeStatus) (*quorum.Removal, error) {
	nodes := m.electorate(statuses)
	return quorum.ProveRemoval(m.config.ID, m.config.Incarnation, nodes, statuses)
}
