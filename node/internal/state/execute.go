package state

import (
	"errors"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/node/election"
	"dems/node/internal/bugs"
	"dems/node/storage"

	"github.com/hashicorp/raft"
)

// execute makes one attempt to apply entry. t is the entry's trial, in which the nodes can agree to refuse (skip) a
// command that hits a bug; see trial.go. It is nil if no command can be refused.
//
// A failed attempt may leave the state half changed, and no reader must see that. Before execute releases the lock, it
// therefore either rebuilds the state and returns errRebuilt, or makes the node fail.
func (a *Applier) execute(entry *raft.Log, t *trial) (fsm.Applied, error) {
	start := time.Now()
	a.currentTrial.Store(t)
	hangs := a.earlierHangs(entry)
	if hangs >= bugs.Chances {
		defer a.superviseSlowExecution(entry, t)()
	}
	a.execution.Begin(entry.Index, hangs)
	if a.Before != nil {
		a.Before(a.Phase.Failed, entry.Index)
	}

	s := a.State
	s.mu.Lock()
	defer s.mu.Unlock()

	before := s.summary.Load().Digest
	applied, err := s.applyLocked(a, entry, t.mayVote())
	a.Metrics.Apply.Observe(time.Since(start).Seconds())
	if err != nil {
		return fsm.Applied{}, s.undoOrFailLocked(a, entry, t, before, err)
	}
	a.observe(entry, applied.StateDigest)
	return applied, nil
}

// undoOrFailLocked handles cause, the error of an execution of entry. If the trial can continue, it rebuilds the
// previous state, whose digest is before, and returns errRebuilt. Otherwise the node fails, and it returns cause.
func (s *State) undoOrFailLocked(a *Applier, entry *raft.Log, t *trial, before cluster.Digest, cause error) error {
	// The node has failed already, for example because the execution ended only after it was reported as a hang.
	if errors.Is(cause, bugs.ErrHang) || errors.Is(cause, cluster.ErrFailed) {
		return cause
	}

	// A failure outside a command leaves nothing to refuse. Nor does a failure after a refusal, because an entry can
	// have only one.
	position, isInCommand := s.machine.Failed()
	isRefusable := isInCommand && t.canRefuse()
	if !isRefusable && !errors.Is(cause, errDisputed) {
		a.failEntry(cause)
		return cause
	}

	defer s.mu.PauseLocked()() // readers stay locked out while this goroutine waits for its peers
	if isRefusable {
		a.reportFailedCommand(entry, t, position, cause)
	}
	if !s.rebuildLocked(a, entry.Index, before) {
		a.Phase.Fail(a.recordExit(a.execution.Failure(cause)))
		return cause
	}
	return errRebuilt
}

// applyLocked applies entry to the state. If the node may vote on it, applyLocked also updates everything that readers
// must see together with the new state. Otherwise it returns errDisputed, and the caller undoes the execution.
func (s *State) applyLocked(a *Applier, entry *raft.Log, mayVote bool) (applied fsm.Applied, err error) {
	s.machine.Sabotage(a.Halfway)
	err = a.execution.Run(s.machine, func() (err error) {
		applied, err = a.Agreement.Notes().Apply(s.machine, entry)
		return err
	})

	// The state machine rejects a damaged entry, but that error would count as a bug. The check follows the execution,
	// so that it also finds a bit that has flipped meanwhile. After a restart, the node applies the stored copy.
	if damage := a.Folder.Log.CheckInMemory(entry); damage != nil {
		a.Phase.Fail(damage)
		return applied, cluster.ErrFailed
	}
	if entry.Type == raft.LogConfiguration {
		s.configurations.applied.set(entry.Index, raft.DecodeConfiguration(entry.Data))
	}

	switch {
	case err != nil:
		return applied, err
	case a.Phase.HasFailed(): // another goroutine made the node fail during the execution
		return applied, cluster.ErrFailed
	case !mayVote:
		return applied, errDisputed
	}

	// The record of failures may say that this node has never voted on entry. That must be erased before anyone can see
	// the result. Otherwise, after a crash, the node could help to refuse a command that it has acknowledged.
	if err := a.Record.Votes(entry.Index); err != nil {
		a.Phase.Fail(storage.WriteError(bugs.RecordFile, a.Dir, err))
		return applied, cluster.ErrFailed
	}
	return applied, a.execution.Run(s.machine, func() error {
		// After a picture or a savepoint, the first change of each event copies it. Taking both together means that
		// events are copied only once.
		if s.pictures.follow(entry, s.machine) {
			s.savepoint = s.machine.Savepoint()
		}
		s.answerWaitingReadsLocked()
		a.Archive.Follow(s.machine.History(), applied.Sealed)
		s.exports.follow(s.machine)
		s.summarizeLocked()
		return nil
	})
}

// observe calls Observe, if there is one.
func (a *Applier) observe(entry *raft.Log, state cluster.Digest) {
	if a.Observe == nil {
		return
	}

	refusal, _ := a.Agreement.Notes().Of(entry)
	observed := AppliedEntry{Incarnation: a.State.node.Number, Index: entry.Index, State: state, Refusal: refusal}
	if entry.Type == raft.LogConfiguration {
		observed.Members = election.Members(raft.DecodeConfiguration(entry.Data))
		observed.Appended = entry.AppendedAt
	} else {
		observed.Data = entry.Data
	}
	a.Observe(observed)
}
