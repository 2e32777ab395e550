package state

import (
	"errors"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/node/election"
	"dems/node/internal/bugs"
	"dems/node/storage"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// execute applies an entry once. After a failure the state is undefined. So before the lock is released, the state is
// rebuilt, or the node has failed. t is nil if no command can be refused.
func (a *Applier) execute(entry *raft.Log, t *trial) (applied fsm.Applied, err error) {
	start := time.Now()
	a.onTrial.Store(t)
	hung := a.hangsBefore(entry)
	if hung >= bugs.Chances {
		defer a.superviseTry(entry, t)()
	}
	a.execution.Begin(entry.Index, hung)
	if a.Before != nil {
		a.Before(a.Phase.Failed, entry.Index)
	}

	s := a.State
	s.mu.Lock()
	defer s.mu.Unlock()

	before := s.summary.Load().Digest
	applied, err = s.applyLocked(a, entry, t == nil || t.ruling != quorum.AwaitPeers)
	a.Metrics.Apply.Observe(time.Since(start).Seconds())
	if err == nil {
		a.observe(entry, applied.StateDigest)
		return applied, nil
	}
	if errors.Is(err, bugs.ErrHang) || errors.Is(err, cluster.ErrFailed) { // the execution has ended too late
		return fsm.Applied{}, err
	}

	position, inCommand := s.machine.Failed()
	isRefusable := inCommand && t.isOpen()
	if !isRefusable && !errors.Is(err, errDisputed) {
		a.failEntry(err)
		return fsm.Applied{}, err
	}

	defer s.mu.PauseLocked()()
	if isRefusable {
		a.report(entry, t, position, err)
	}
	if !s.rebuildLocked(a, entry.Index, before) {
		a.Phase.Fail(a.adjourn(a.execution.Failure(err)))
		return fsm.Applied{}, err
	}
	return fsm.Applied{}, errRebuilt
}

// applyLocked changes the state by an entry. If the node may vote on it, all follows that must not be seen to lag
// behind the state.
func (s *State) applyLocked(a *Applier, entry *raft.Log, mayVote bool) (applied fsm.Applied, err error) {
	s.machine.Sabotage(a.Halfway)
	err = a.execution.Run(s.machine, func() (err error) {
		applied, err = a.Agreement.Notes().Apply(s.machine, entry)
		return err
	})
	if entry.Type == raft.LogConfiguration {
		s.configurations.applied.set(entry.Index, raft.DecodeConfiguration(entry.Data))
	}

	switch {
	case err != nil:
		return applied, err
	case a.Phase.HasFailed():
		return applied, cluster.ErrFailed
	case !mayVote:
		return applied, errDisputed
	}

	// From here on others can learn of the execution, so the record must not deny it.
	if err := a.Record.Votes(entry.Index); err != nil {
		a.Phase.Fail(storage.WriteError(bugs.RecordFile, a.Dir, err))
		return applied, cluster.ErrFailed
	}
	return applied, a.execution.Run(s.machine, func() error {
		if s.pictures.follow(entry, s.machine) { // the next changes of events are copied anyway
			s.savepoint = s.machine.Savepoint()
		}
		s.meetLocked()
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
		observed.Members, observed.Appended = election.Members(raft.DecodeConfiguration(entry.Data)), entry.AppendedAt
	} else {
		observed.Data = entry.Data
	}
	a.Observe(observed)
}
