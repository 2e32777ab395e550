package state

import (
	"context"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/program/pace"
	"dems/internal/wait"
	"dems/node/internal/bugs"
	"dems/node/internal/resources"
	"dems/node/internal/votes"
	"dems/quorum"
)

const (
	// The pause after an audit is normally at least auditShare times its duration, so audits take half a percent of one
	// processor.
	auditShare = 200
	// voteAgainInterval is how often a convicted node repeats its last votes.
	voteAgainInterval = time.Second
)

// AuditAgain periodically audits the state until ctx is done. An audit detects data that has changed in memory without
// a command, for example because of faulty hardware.
func (a *Applier) AuditAgain(ctx context.Context) {
	a.repeat(ctx, "the audit", func(task *bugs.Task, pause func()) {
		if changed, err := a.audit(ctx, task, pause); changed && err == nil {
			a.Logger.Error("this node's data changed in memory without a command, so its hardware may be faulty; " +
				"it is reporting that to the other nodes")
		}
	})
}

// CheckAgain periodically checks the invariants until ctx is done. Snapshots check them too, but a quiet cluster may
// take no snapshot for weeks.
//
// If an earlier check found a breach (a violated invariant) and the state is valid again, CheckAgain calls compact to
// take a Raft snapshot. A binary that fixes the bug can then start from that snapshot. Otherwise it would replay the
// entries that caused the breach, and might reject an order that was already acknowledged, such as one that oversold an
// event.
func (a *Applier) CheckAgain(ctx context.Context, compact func() error) {
	checked := a.State.Begin()
	a.repeat(ctx, "the check of the invariants", func(task *bugs.Task, pause func()) {
		if a.State.Applied() == checked && a.Record.Broken() == 0 {
			return
		}
		taken, err := a.State.Take(ctx)
		if err != nil {
			return // the node has failed or is stopping
		}

		defer resources.TakeSpareThread()()
		task.Step()
		isSound := a.checkInvariants(ctx, taken, task.After(pause)) == nil // it records a breach itself
		task.Rest()

		if isSound && a.isBroken() && compact() != nil {
			return // Raft has logged the error, and the next round tries again
		}
		checked = taken.Index()
	})
}

// repeat calls work periodically, until ctx is done or work panics. work visits the whole state, and calls pause
// between its steps, which throttles it while entries are arriving. name identifies it in logs and problems.
func (a *Applier) repeat(ctx context.Context, name string, work func(task *bugs.Task, pause func())) {
	a.State.Watch.Keep(name, func(task *bugs.Task) {
		for pause := a.AuditInterval; wait.For(ctx, pause); {
			start := time.Now()
			pacer := pace.New(a.State.Applied)
			work(task, pacer.Pause)
			task.Rest()
			pause = auditPause(a.AuditInterval, pause, time.Since(start)-pacer.Rested())
		}
	})
}

// auditPause returns how long to wait before the next audit. interval is the minimum, last is the previous pause, and
// took is the duration of the audit. The pause at most doubles, so that one audit that was slowed down by a busy
// machine does not delay the next for minutes.
func auditPause(interval, last, took time.Duration) time.Duration {
	return min(max(interval, auditShare*took), 2*last)
}

// audit recomputes the state digest from the records, and publishes a vote with the result. The peers thus compare
// their states even if no entry has arrived for a long time.
//
// changed reports that the recomputed digest differs from the running one, which means that memory is corrupted. The
// recomputed digest then replaces the running one, so that every later vote shows the damage. audit returns an error,
// without voting, if ctx is done or the node has failed.
func (a *Applier) audit(ctx context.Context, task *bugs.Task, pause func()) (changed bool, err error) {
	if a.Phase.HasFailed() {
		return false, cluster.ErrFailed
	}
	defer resources.TakeSpareThread()()

	taken := a.State.snapshot()
	index := taken.Index()
	digest := taken.Digest()
	task.Step()
	changed = taken.RecomputePaced(task.After(pause)) != digest
	task.Rest()
	if changed {
		index, digest = a.State.recomputeDigest(a.Past)
	}
	// ApplyBatch must publish its vote on the entry at index first, because a node's later vote at an index overrides
	// its earlier one. Newer entries may be applied meanwhile, which does not invalidate a vote on this index.
	if err := a.State.applied.wait(ctx, index); err != nil {
		return changed, err
	}
	if a.Phase.HasFailed() {
		return changed, cluster.ErrFailed
	}
	if index > 0 {
		vote := cluster.Vote{Node: a.State.node.Node, Incarnation: a.State.node.Number, Index: index, State: digest}
		a.Recent.Publish([]votes.Ballot{{Vote: vote}})
	}
	return changed, nil
}

// snapshot returns a snapshot of the state. Unlike Take, it doesn't wait for the city logs.
func (s *State) snapshot() *fsm.Snapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.machine.Snapshot()
}

// recomputeDigest replaces the running state digest with one that is computed from the records, and adds it to past. It
// returns the current index and the new digest.
func (s *State) recomputeDigest(past *votes.PastStates) (index uint64, digest cluster.Digest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.machine.Resum()
	s.summarizeLocked()
	index = s.machine.Index()
	digest = s.machine.Digest()
	past.Add(index, digest)
	return index, digest
}

// VoteAgain repeats this node's votes on the last batches while it is convicted, until ctx is done. If the node has
// recovered from returning wrong results, its peers see that even when no requests arrive, and can lift the conviction.
func (a *Applier) VoteAgain(ctx context.Context) {
	for wait.For(ctx, voteAgainInterval) {
		if roster := a.State.Roster(); roster.IsConvicted(a.State.node.Node) && !a.Phase.HasFailed() {
			a.Recent.Publish(a.ballotsAgain())
		}
	}
}

// ballotsAgain recreates this node's ballots on the last batches, from the results that the state stores for retries.
func (a *Applier) ballotsAgain() []votes.Ballot {
	var batches []fsm.StoredBatch
	a.State.View(func(machine *fsm.Machine) { batches = machine.LastBatches(quorum.WrongRun) })
	ballots := make([]votes.Ballot, len(batches))
	for i, batch := range batches {
		state, _ := a.Past.At(batch.Index) // zero if the node does not know it any more
		ballots[i] = votes.Ballot{Results: batch.Results, Vote: cluster.Vote{
			Node: a.State.node.Node, Incarnation: a.State.node.Number, Index: batch.Index, Session: batch.Session,
			Batch: batch.Number, Results: cluster.DigestOf(batch.Results), State: state,
		}}
		// A fault that a drill has injected must affect the repeated votes too.
		if results, err := cluster.DecodeResults(batch.Results); err == nil {
			a.Faults.Spoil(len(results), &ballots[i])
		}
	}
	return ballots
}
