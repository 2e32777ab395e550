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
	// deletionGrace is how long the leader waits before it replaces a node with a deleted log. Enough other nodes must
	// stay intact meanwhile, though they may briefly fail to respond. A script that has deleted one node's files may be about
	// to delete the others' too, and a file that was only moved may be moved back. A new leader starts the wait again,
	// because as a follower it has not watched the other logs.
	deletionGrace = 10 * time.Second
)

// OwnLog tells a manager whether its node's Raft log was deleted. *storage.Deletion implements it.
type OwnLog interface {
	Check() (isDeleted bool)
	Noticed() wait.Signal // is set when the result of Check changes
}

// deletions holds the latest findings of watchDeletions.
type deletions struct {
	isReplaceable       atomic.Bool
	lacksIntactMajority atomic.Bool
}

// IsReplaceable reports whether this node's Raft log was deleted, and enough other nodes are intact to replace it.
func (m *Manager) IsReplaceable() bool { return m.deletions.isReplaceable.Load() }

// LacksIntactMajority reports whether this node is the leader, and so many Raft logs were deleted that no majority
// could store a write durably.
func (m *Manager) LacksIntactMajority() bool { return m.deletions.lacksIntactMajority.Load() }

// watchDeletions checks regularly whether the Raft logs of running nodes were deleted, until ctx ends. As the leader,
// it has such nodes replaced, or transfers leadership if its own log was deleted.
func (m *Manager) watchDeletions(ctx context.Context) {
	own := m.config.OwnLog
	if own == nil {
		return
	}

	var replaceable map[cluster.Incarnation]grace // see replaceDeleted
	for own.Noticed().Wait(ctx, deletionInterval) {
		isDeleted := own.Check()
		isLeader := m.config.Node.IsLeader() && m.config.Node.IsReady()

		// A full view costs a status request to every peer. Normally no log is deleted, so the leader only asks for the
		// peers' health, and a follower asks nothing.
		view := &quorum.View{}
		isAffected := isDeleted || isLeader && (len(replaceable) > 0 || m.isAnyPeerDeleted(ctx))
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

// handOverToIntact transfers leadership to a node with an intact log, because a leader with a deleted log accepts no
// writes. If there is no such node, this one stays the leader, because taking a backup requires a leader.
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

// grace is the leader's wait before it replaces one member; see deletionGrace.
type grace struct {
	began  time.Time
	missed int // how many rounds in a row were inconclusive
}

// replaceDeleted convicts each member whose log was deleted, once it has been replaceable for deletionGrace. It returns
// the waits that are in progress. before is the result of the previous call.
func (m *Manager) replaceDeleted(
	ctx context.Context, view *quorum.View, before map[cluster.Incarnation]grace,
) map[cluster.Incarnation]grace {
	graces := make(map[cluster.Incarnation]grace)
	for _, member := range view.Members {
		who := cluster.Incarnation{Node: member.ID, Number: member.Incarnation}
		waiting, hasBegun := before[who]

		isCurrent := view.Statuses[member.ID].Incarnation == member.Incarnation
		if !view.Deleted[member.ID] || !isCurrent || view.IsConvicted(member.ID) || !view.CanReplaceDeleted(member.ID) {
			// A busy node misses a request now and then. If each miss restarted the wait, it might never end.
			waiting.missed++
			if hasBegun && waiting.missed < silentAfter && isInconclusive(view, member.ID) {
				graces[who] = waiting
			}
			continue
		}

		if !hasBegun {
			waiting.began = time.Now()
		}
		waiting.missed = 0
		graces[who] = waiting
		if time.Since(waiting.began) < deletionGrace {
			continue
		}

		// The conviction removes nothing yet. quorum.Plan checks again that the others are intact, right before the
		// removal.
		err := m.record(ctx, cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{
			Node: member.ID, Incarnation: member.Incarnation, By: string(m.config.ID), Automatic: true, Time: m.Now(),
			Cause: "the Raft log of " + string(member.ID) + " was deleted",
		}})
		if err != nil {
			m.logger.Debug("a node with a deleted Raft log is not convicted yet", "of", member.ID, "error", err)
		}
	}
	return graces
}

// isInconclusive reports whether view lacks a member's response, and shows neither that the log of the node id is back,
// nor that too many logs were deleted.
func isInconclusive(view *quorum.View, id cluster.NodeID) bool {
	isSilent := func(id cluster.NodeID) bool {
		_, hasStatus := view.Statuses[id]
		return id != view.Self && (!hasStatus || view.Unverified[id])
	}
	isAnySilent := slices.ContainsFunc(view.Members, func(member cluster.Member) bool { return isSilent(member.ID) })
	isLogBack := !isSilent(id) && !view.Deleted[id]
	return isAnySilent && !isLogBack && view.HasIntactMajority()
}

// isAnyPeerDeleted reports whether a peer says that its Raft log was deleted.
func (m *Manager) isAnyPeerDeleted(ctx context.Context) bool {
	deleted, _ := m.deletedAmong(ctx, m.peers().IDs())
	return len(deleted) > 0
}

// deleted returns the nodes whose Raft logs were deleted, among this node and the peers in statuses. unverified has the
// peers that didn't respond when they were asked about their logs.
func (m *Manager) deleted(
	ctx context.Context, statuses map[cluster.NodeID]cluster.NodeStatus,
) (deleted, unverified map[cluster.NodeID]bool) {
	if m.config.OwnLog == nil {
		return nil, nil
	}

	deleted, unverified = m.deletedAmong(ctx, slices.Collect(maps.Keys(statuses)))
	// These peers have just returned their status, so ask them once more. One lost call shouldn't delay a replacement,
	// or make an operator's request for one fail.
	if len(unverified) > 0 {
		var late map[cluster.NodeID]bool
		late, unverified = m.deletedAmong(ctx, slices.Collect(maps.Keys(unverified)))
		maps.Copy(deleted, late)
	}

	if m.config.OwnLog.Check() {
		deleted[m.config.ID] = true
	}
	return deleted, unverified
}

// deletedAmong asks the peers in ids for their health. It returns those that report a deleted Raft log, and those that
// don't respond.
//
// A peer's claim needs no confirmation. By lying, a peer can only get itself replaced, or delay the replacement of
// another node, which it could also do by not responding.
func (m *Manager) deletedAmong(ctx context.Context, ids []cluster.NodeID) (deleted, unverified map[cluster.NodeID]bool) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()

	type answer struct {
		health cluster.Health
		err    error
	}
	healthOf := func(ctx context.Context, id cluster.NodeID) (got answer) {
		if peer := m.peer(id); peer != nil {
			got.health, got.err = peer.Health(ctx)
		}
		return got
	}

	deleted = make(map[cluster.NodeID]bool)
	unverified = make(map[cluster.NodeID]bool)
	for id, got := range ask.All(ctx, ids, healthOf) {
		switch {
		case got.err != nil:
			unverified[id] = true
		case cluster.NewProblems(got.health.Problems...).Has(cluster.DataDeleted):
			deleted[id] = true
		}
	}
	return deleted, unverified
}
