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
	// The pause after an audit is at least auditShare times its duration, so audits take half a
	// percent of one processor.
	auditShare = 200
	// voteAgainInterval is how often a convicted node repeats its last votes.
	voteAgainInterval = time.Second
)

// AuditAgain audits the state again and again until ctx ends: memory may change without a command.
func (a *Applier) AuditAgain(ctx context.Context) {
	a.repeat(ctx, "the audit", func(task *bugs.Task, pause func()) {
		if changed, err := a.audit(ctx, task, pause); changed && err == nil {
			a.Logger.Error("this node's data changed in memory without a command, so its hardware may be faulty; " +
				"it is reporting that to the other nodes")
		}
	})
}

// CheckAgain checks the invariants again and again until ctx ends. A quiet cluster may take no snapshot for weeks.
//
// When a breach has ended, it calls compact for a snapshot. Otherwise a repaired program would execute the entries of
// the breach again, and refuse orders that were acknowledged.
func (a *Applier) CheckAgain(ctx context.Context, compact func() error) {
	checked := a.State.Begin()
	a.repeat(ctx, "the check of the invariants", func(task *bugs.Task, pause func()) {
		if a.State.Applied() == checked && a.Record.Broken() == 0 {
			return
		}
		taken, err := a.State.Take(ctx)
		if err != nil {
			return // the node stops
		}

		defer resources.TakeSpareThread()()
		task.Step()
		isSound := a.checkInvariants(ctx, taken, task.After(pause)) == nil // a breach is a problem of the node
		task.Rest()

		if isSound && a.isBroken() && compact() != nil {
			return // Raft has logged it, and the next round tries again
		}
		checked = taken.Index()
	})
}

// repeat does work that visits the whole state, with pauses, until ctx ends or the work meets a bug.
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

// auditPause returns the pause after an audit, from the pause before it and the time that it took.
// The pause at most doubles: an audit that took long because others had the processor must not
// delay the next one for minutes.
func auditPause(interval, last, took time.Duration) time.Duration {
	return min(max(interval, auditShare*took), 2*last)
}

// audit compares the digest of the state with its records, and votes for the state that it finds.
// So peers compare the state even if no entry has come for long. If memory has changed, the digest
// becomes that of the records, and every later vote shows it. Audit returns an error, without a
// vote, if ctx has ended or the node has failed.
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
	// The vote for the entry itself has to come first: of two votes of a node at one index, the
	// later counts. It does no harm if newer entries have come meanwhile: the vote stays true.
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

// snapshot is Take without the wait.
func (s *State) snapshot() *fsm.Snapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.machine.Snapshot()
}

// recomputeDigest makes the digest that of the records, and notes it among the past states.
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

// VoteAgain repeats this node's votes on the last batches while it is convicted, until ctx ends. If
// its answers were wrong and are right again, peers learn of it even if no request comes, and the
// conviction can lapse.
func (a *Applier) VoteAgain(ctx context.Context) {
	for wait.For(ctx, voteAgainInterval) {
		if roster := a.State.Roster(); roster.IsConvicted(a.State.node.Node) && !a.Phase.HasFailed() {
			a.Recent.Publish(a.ballotsAgain())
		}
	}
}

// ballotsAgain returns this node's ballots on the last batches, from the results that its state
// keeps.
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
		if results, err := cluster.DecodeResults(batch.Results); err == nil {
			a.Faults.Spoil(len(results), &ballots[i])
		}
	}
	return ballots
}
