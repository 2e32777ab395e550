package election

import (
	"context"
	"log/slog"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/wait"

	"github.com/hashicorp/raft"
)

// Correction: a leader that cannot write stops sending, and asks its peers to take over.
//
// Without it:
//  1. The leader's disk or state machine hangs, and Raft's main loop blocks on it.
//  2. Only the main loop can step down, but other goroutines send the heartbeats.
//  3. The followers keep their leader, and nothing is committed for as long as it hangs.
//
// The watchdog decides whether the node is stalled. While it is, raftTransport sends no heartbeats, entries or
// snapshots. Requests for votes need no such check: the main loop has to write the new term before it sends them, and
// a pre-vote changes nothing.
//
// Removal: the test covers a hanging disk, but not a hanging state machine or a leader that rejects every call.
// Member.MustLead and the node's status use Member.Stalled.
//
// Library: Raft.heartbeat, Raft.dispatchLogs, Raft.processLogs.
// Upstream: https://github.com/hashicorp/raft/issues/503.
// Test: TestLeaderWithHangingDiskFallsSilent.

// Executor is the state machine as the watchdog sees it. Its methods do not wait for the state machine's lock.
type Executor interface {
	// Applying returns the index of the entry that the state machine is applying or is stuck at, or 0.
	Applying() uint64
	// IsOutrun reports whether a majority of the voters, not counting this node, has applied the entry at index.
	IsOutrun(ctx context.Context, index uint64) bool
	// Stuck returns an error if the state machine accepts no more entries.
	Stuck() error
}

// Stalled returns an error while Raft considers this node the leader although the node cannot write.
func (m *Member) Stalled() error {
	if !m.IsLeader() {
		return nil
	}
	return m.watchdog.fault()
}

// noteOutcome tells the watchdog how a call to Raft has ended. A rejection counts against this leader only if its
// whole log is committed. Otherwise it is waiting for the followers, and another leader would do no better.
func (m *Member) noteOutcome(err error) {
	if err == nil {
		m.watchdog.succeeded()
		return
	}

	isRefusal := cluster.KindOf(outcomeOf(err, "")) == cluster.NotApplied
	if isRefusal && m.raft.CommitIndex() >= m.raft.LastIndex() {
		m.watchdog.refused()
	}
}

// watchWrites repeatedly asks the peers to take over while this node is the leader and cannot write. Each peer then
// probes this node, which responds that it does not lead.
func (e *election) watchWrites() {
	var stall condition.Condition
	for wait.For(e.config.Work, max(e.watchdog.remaining(), e.config.StallTimeout/10)) {
		fault := e.watchdog.fault()
		if e.raft.State() != raft.Leader || fault == nil {
			stall.Clear(e.config.Logger, endOfStall(e.raft.State() == raft.Leader, e.watchdog.slowest() >= e.config.StallTimeout))
			continue
		}
		term := e.raft.CurrentTerm()
		stall.Report(e.config.Logger, slog.LevelError,
			"this node is the leader but cannot write; sales are paused until it recovers or another node takes over",
			"term", term, "because", fault)
		ctx, cancel := context.WithTimeout(e.config.Work, agreementTimeout)
		peers := e.config.peers().IDs()
		for range e.ask(ctx, cluster.Suspicion{Leader: e.config.Node.Node, Term: term}, peers) {
			// Peers that agree act on their own.
		}
		cancel()
	}
}

// endOfStall returns the log message for a node that is no longer a stalled leader. The watchdog allows a slow disk more
// time, so a stall can end although the disk is no faster. wasSlow says that a recent write took StallTimeout or longer.
func endOfStall(isLeader, wasSlow bool) string {
	switch {
	case !isLeader:
		return "this node is no longer the leader, so it no longer holds up writes"
	case wasSlow:
		return "this node is still the leader, and no longer hangs; sales are slow for as long as its disk is"
	}
	return "this node is still the leader, and accepts writes again"
}

// watchExecutor tells the watchdog when this node is the leader and has spent StallTimeout on one entry that a
// majority has already applied. If the entry takes long on every node, another leader would do no better.
func (e *election) watchExecutor() {
	executor, ctx := e.config.Executor, e.config.Work
	var index uint64
	var since time.Time
	for executor != nil && wait.For(ctx, e.config.StallTimeout/2) {
		if present := executor.Applying(); present != index {
			index, since = present, time.Now()
		}

		standsStill := index != 0 && time.Since(since) >= e.config.tolerant(e.config.StallTimeout)
		e.watchdog.outrun(standsStill && e.raft.State() == raft.Leader && executor.IsOutrun(ctx, index))
	}
}
