package repair

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// deletionInterval is how often the leader, and a node whose Raft log was deleted, ask which logs are intact.
	deletionInterval = 2 * time.Second
	// deletionGrace is how long an intact majority must have existed before a node with a deleted log is replaced. A
	// script that deletes one node's files may be on its way to the others, and a file that was moved may come back.
	deletionGrace = 10 * time.Second
)

// OwnLog tells a manager whether its node's Raft log was deleted. *storage.Deletion implements it.
type OwnLog interface {
	Check() (isDeleted bool)
	Noticed() wait.Signal // is set when the result changes
}

// deletions is what watchDeletions has found last.
type deletions struct {
	isReplaceable       atomic.Bool
	lacksIntactMajority atomic.Bool
}

// IsReplaceable reports whether this node's Raft log was deleted, and enough other nodes are intact to replace it.
func (m *Manager) IsReplaceable() bool { return m.deletions.isReplaceable.Load() }

// LacksIntactMajority reports whether this node leads, and too many Raft logs were deleted to acknowledge a write.
func (m *Manager) LacksIntactMajority() bool { return m.deletions.lacksIntactMajority.Load() }

// watchDeletions has the nodes replaced whose Raft logs were deleted, until ctx ends.
func (m *Manager) watchDeletions(ctx context.Context) {
	own := m.config.OwnLog
	if own == nil {
		return
	}

	var replaceable map[cluster.Incarnation]time.Time // since when
	for own.Noticed().Wait(ctx, deletionInterval) {
		isDeleted := own.Check()
		isLeader := m.config.Node.IsLeader() && m.config.Node.IsReady()

		// Nearly always no log is deleted. Then only the leader asks, and only for the peers' health.
		view := &quorum.View{}
		isAffected := isDeleted || isLeader && m.isAnyPeerDeleted(ctx)
		if isAffected {
			view = m.View(ctx)
		}
		m.deletions.isReplaceable.Store(isDeleted && view.CanReplaceDeleted(m.config.ID))
		m.deletions.lacksIntactMajority.Store(isAffected && isLeader && !view.HasIntactMajority())

		switch {
		case !isLeader:
			replaceable = nil
		case isDeleted:
			replaceable = nil
			m.handOverToIntact(ctx, view)
		default:
			replaceable = m.replaceDeleted(ctx, view, replaceable)
		}
	}
}

// handOverToIntact transfers leadership, because this node accepts no writes. If no other node is intact, it stays the
// leader: backups need one.
func (m *Manager) handOverToIntact(ctx context.Context, view *quorum.View) {
	successor := view.Successor()
	if successor == "" {
		return
	}

	if err := m.config.Node.HandOver(ctx, successor); err != nil { // the next round tries again
		m.logger.Debug("leadership was not transferred yet", "to", successor, "error", err)
		return
	}
	m.logger.Info("transferred leadership, because this node's Raft log was deleted", "to", successor)
}

// replaceDeleted convicts the members with deleted logs that the others could have done without for deletionGrace.
// before says since when that has been so, and the result is its next value.
func (m *Manager) replaceDeleted(
	ctx context.Context, view *quorum.View, before map[cluster.Incarnation]time.Time,
) map[cluster.Incarnation]time.Time {
	since := make(map[cluster.Incarnation]time.Time)
	for _, member := range view.Members {
		isCurrent := view.Statuses[member.ID].Incarnation == member.Incarnation
		if !view.Deleted[member.ID] || !isCurrent || view.IsConvicted(member.ID) || !view.CanReplaceDeleted(member.ID) {
			continue
		}

		who := cluster.Incarnation{Node: member.ID, Number: member.Incarnation}
		if since[who] = before[who]; since[who].IsZero() {
			since[who] = time.Now()
		}
		if time.Since(since[who]) < deletionGrace {
			continue
		}

		// The plan checks again that the others are intact, right before it removes the node.
		err := m.record(ctx, cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{
			Node: member.ID, Incarnation: member.Incarnation, By: string(m.config.ID), Automatic: true, Time: m.Now(),
			Cause: "the Raft log of " + string(member.ID) + " was deleted",
		}})
		if err != nil {
			m.logger.Debug("a node with a deleted Raft log is not convicted yet", "of", member.ID, "error", err)
		}
	}
	return since
}

// isAnyPeerDeleted reports whether a peer says that its Raft log was deleted.
func (m *Manager) isAnyPeerDeleted(ctx context.Context) bool {
	deleted, _ := m.deletedAmong(ctx, m.peers().IDs())
	return len(deleted) > 0
}

// deleted returns the nodes whose Raft logs were deleted, among this one and those that have sent statuses. unverified
// are those that have not said.
func (m *Manager) deleted(
	ctx context.Context, statuses map[cluster.NodeID]cluster.NodeStatus,
) (deleted, unverified map[cluster.NodeID]bool) {
	if m.config.OwnLog == nil {
		return nil, nil
	}

	deleted, unverified = m.deletedAmong(ctx, slices.Collect(maps.Keys(statuses)))
	if len(unverified) > 0 { // they have just responded, and one lost call should not delay or reject a replacement
		var late map[cluster.NodeID]bool
		late, unverified = m.deletedAmong(ctx, slices.Collect(maps.Keys(unverified)))
		maps.Copy(deleted, late)
	}

	if m.config.OwnLog.Check() {
		deleted[m.config.ID] = true
	}
	return deleted, unverified
}

// deletedAmong asks peers for their health. It returns those that report a deleted Raft log, and those that fail to
// report. A node that lies about this is replaced itself, or holds up a replacement as it could by not responding.
func (m *Manager) deletedAmong(ctx context.Context, ids []cluster.NodeID) (deleted, unverified map[cluster.NodeID]bool) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()

	type answer struct {
		health cluster.Health
		err    error
	}
	healthOf := func(ctx context.Context, id cluster.NodeID) (got answer) {
		if reporter, reports := m.peer(id).(cluster.HealthReporter); reports {
			got.health, got.err = reporter.Health(ctx)
		}
		return got
	}

	deleted = make(map[cluster.NodeID]bool)
	unverified = make(map[cluster.NodeID]bool)
	for id, got := range ask.All(ctx, ids, healthOf) {
		switch {
		case got.err != nil && cluster.KindOf(got.err) == cluster.BadRequest:
			// An old version lacks the call. It counts as intact, or no node could be replaced during an upgrade.
		case got.err != nil:
			unverified[id] = true
		case cluster.NewProblems(got.health.Problems...).Has(cluster.DataDeleted):
			deleted[id] = true
		}
	}
	return deleted, unverified
}
