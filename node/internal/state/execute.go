package state

import (
	"errors"
	"runtime"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/program/crash"
	"dems/node/election"
	"dems/node/internal/bugs"
	"dems/node/internal/resources"
	"dems/node/storage"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// execute applies an entry once. After a failure the state is undefined. So before the lock is released, the state is
// rebuilt, or the node has failed. t is nil if no command can be refused.
func (a *Applier) execute(entry *raft.Log, t *trial) (applied fsm.Applied, err error) {
	start := time.Now()
	a.execution.Begin(entry.Index)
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

	position, inCommand := s.machine.Failed()
	isRefusable := inCommand && t != nil && t.ruling != quorum.RefuseCommand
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
	case !mayVote:
		return applied, errDisputed
	}

	// From here on others can learn of the execution, so the record must not deny it.
	if err := a.Record.Votes(entry.Index); err != nil {
		a.Phase.Fail(storage.WriteError(bugs.RecordFile, a.Dir, err))
		return applied, err
	}
	return applied, a.execution.Run(s.machine, func() error {
		s.pictures.follow(entry, s.machine)
		s.meetLocked()
		a.Archive.Follow(s.machine.History(), applied.Sealed)
		s.exports.follow(s.machine)
		s.summarizeLocked()
		return nil
	})
}

// rebuildLocked discards the state, and builds that before an entry from the data folder. It reports whether that has
// the digest which the node had.
func (s *State) rebuildLocked(a *Applier, index uint64, had cluster.Digest) bool {
	defer resources.TakeSpareThread()() // Raft and the peers need answers meanwhile
	began := time.Now()

	s.machine, s.pictures = fsm.New(a.Cities), pictures{}
	runtime.GC() // two states may not fit into memory

	var machine *fsm.Machine
	err := crash.Catch(a.Logger, "the rebuilding of the state", func() (err error) {
		machine, err = a.Agreement.Notes().Rebuild(a.Folder, a.Cities, index, had)
		return err
	})
	if err != nil {
		a.Logger.Error("the state cannot be rebuilt", "error", err)
		return false
	}

	s.machine = machine
	a.Logger.Info("the state is rebuilt", "index", machine.Index(), "took", time.Since(began))
	return true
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
