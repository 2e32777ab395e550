package state

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/program/crash"
	"dems/internal/program/pace"
	"dems/internal/wait"
	"dems/node/internal/bugs"
	"dems/node/internal/resources"
	"dems/node/internal/votes"
	"dems/quorum"
)

const (
	// auditRevision identifies the checks that an audit makes. Only nodes with the same revision can vouch that a fault
	// isn't shared, so a version that adds a check must increase it.
	auditRevision = 2
	// auditName identifies the audit in logs and problems.
	auditName = "the audit"
	// The pause after an audit is normally at least auditShare times its duration, so audits take half a percent of one
	// processor.
	auditShare = 200
	// voteAgainInterval is how often a convicted node repeats its last votes.
	voteAgainInterval = time.Second
)

var errRecordsChanged = errors.New("its records have changed without a command")

// auditResult is what one audit has found.
type auditResult struct {
	began    time.Time
	index    uint64
	damage   error // nil if the audit has passed
	isBreach bool  // the state breaks an invariant even with new indexes; see breach.go
}

// isMemoryDamaged reports whether the audit has failed for a reason that Applier.broken doesn't cover.
func (r *auditResult) isMemoryDamaged() bool { return r.damage != nil && !r.isBreach }

// AuditAgain periodically audits the state until ctx is done, even if no entry has arrived: faulty hardware, or a bug in a
// read, can damage an idle node.
//
// If an earlier check found a breach (a violated invariant) and the state is valid again, AuditAgain calls compact to
// take a Raft snapshot. A binary that fixes the bug can then start from that snapshot. Otherwise it would replay the
// entries that caused the breach, and might reject an order that was already acknowledged, such as one that oversold an
// event.
func (a *Applier) AuditAgain(ctx context.Context, compact func() error) {
	a.State.Watch.Keep(auditName, func(task *bugs.Task) {
		task.AbandonWith(ctx)
		for pause := a.AuditInterval; wait.For(ctx, pause); {
			start := time.Now()
			pacer := pace.New(a.State.Applied)
			hasFailed, err := a.audit(ctx, task, pacer.Pause)
			pause = auditPause(a.AuditInterval, pause, time.Since(start)-pacer.Rested())

			if err == nil && !hasFailed && a.isBroken() {
				_ = compact() // Raft logs the error, and the next round tries again
			}
		}
	})
}

// auditPause returns how long to wait before the next audit. interval is the minimum, last is the previous pause, and
// took is the duration of the audit. The pause at most doubles, so that one audit that was slowed down by a busy
// machine does not delay the next for minutes.
func auditPause(interval, last, took time.Duration) time.Duration {
	return min(max(interval, auditShare*took), 2*last)
}

// audit checks the state, and stores the result for LastAudit and Problems. It calls pause between its steps. It returns
// an error, without a result, if ctx is done or the node has failed. It never returns if task is abandoned.
//
// It also votes, so that the peers compare their states even if no entry has arrived for a long time. The vote has the
// running digest, even if the records no longer match that. If a bug has changed them on every node, the first to audit
// would otherwise be outvoted by those that haven't noticed yet.
func (a *Applier) audit(ctx context.Context, task *bugs.Task, pause func()) (hasFailed bool, err error) {
	if a.Phase.HasFailed() {
		return false, cluster.ErrFailed
	}
	began := time.Now()
	taken := a.State.snapshotWithIndexes()

	// ApplyBatch must publish its vote on that entry first, because a node's later vote at an index overrides its earlier
	// one. Newer entries may be applied meanwhile, which does not invalidate a vote on this index.
	if err := a.State.applied.wait(ctx, taken.Index()); err != nil {
		return false, err
	}
	if a.Phase.HasFailed() {
		return false, cluster.ErrFailed
	}
	if taken.Index() > 0 {
		vote := cluster.Vote{Node: a.State.node.Node, Incarnation: a.State.node.Number, Index: taken.Index(), State: taken.Digest()}
		a.Recent.Publish([]votes.Ballot{{Vote: vote}})
	}

	logger := a.Logger
	if last := a.audited.Load(); last != nil && last.isMemoryDamaged() { // lasting damage is logged only once
		logger = slog.New(slog.DiscardHandler)
	}

	// A panic counts as a failure, because a damaged index can lead to a record that doesn't exist.
	result := &auditResult{began: began, index: taken.Index()}
	result.damage = crash.Catch(logger, auditName, func() error { return a.findDamage(ctx, taken, result, task, pause) })
	if result.isMemoryDamaged() {
		logger.Error("this node's data in memory has failed an audit, because of faulty hardware or a bug; see "+bugsPage,
			"index", result.index, "error", result.damage)
	}
	a.audited.Store(result)
	return result.damage != nil, nil
}

// findDamage returns the first damage that it finds in taken or in the live state, and adds the details to result.
func (a *Applier) findDamage(ctx context.Context, taken *fsm.Snapshot, result *auditResult, task *bugs.Task, pause func()) error {
	defer resources.TakeSpareThread()()
	task.Step()
	defer task.Rest()

	if err := taken.CheckInvariants(task.After(pause)); err != nil {
		task.AbandonWith(context.Background()) // damage must be recorded and logged, even if the node is stopping
		defer task.AbandonWith(ctx)

		// Only a breach in what a Raft snapshot shares stops snapshots, and has to be recorded on disk.
		result.isBreach = a.checkInvariants(ctx, taken.WithoutIndexes(), task.After(pause)) != nil
		return err
	}
	if taken.RecomputePaced(task.After(pause)) != taken.Digest() {
		return errRecordsChanged
	}

	task.Rest() // waiting for the lock is no hang
	for next := 0; ; pause() {
		var err error
		a.State.View(func(machine *fsm.Machine) {
			if next, err = machine.CheckKeyRanks(next); err != nil {
				result.index = machine.Index() // the damage may be newer than taken
			}
		})
		if next == 0 {
			return err
		}
	}
}

// snapshotWithIndexes returns the state for an audit. Unlike Take, it doesn't wait for the city logs.
func (s *State) snapshotWithIndexes() *fsm.Snapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.machine.SnapshotWithIndexes()
}

// LastAudit implements cluster.Auditor.
func (a *Applier) LastAudit(context.Context) (cluster.Audit, error) {
	last := a.audited.Load()
	if last == nil {
		return cluster.Audit{Incarnation: a.State.node.Number}, nil
	}
	return cluster.Audit{
		Incarnation: a.State.node.Number, Revision: auditRevision, Index: last.index, Age: time.Since(last.began),
		HasFailed: last.damage != nil,
	}, nil
}

// failedWork is like bugs.Watch.Failed, but also lists the audit while it panics.
func (a *Applier) failedWork() string {
	failed := a.State.Watch.Failed()
	if last := a.audited.Load(); last != nil && errors.Is(last.damage, crash.ErrPanic) {
		return strings.TrimSuffix(auditName+", "+failed, ", ")
	}
	return failed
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
