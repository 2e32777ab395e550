package state

import (
	"errors"
	"runtime"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/feature"
	"dems/internal/program/crash"
	"dems/node/election"
	"dems/node/internal/refusals"
	"dems/node/internal/resources"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// errRebuilt means that a command has failed, and the state is again that before its entry.
var errRebuilt = errors.New("the state was rebuilt")

// applyOne applies an entry. If one of its commands fails, the node agrees with its peers to refuse that, or tries
// again. After an error the node has failed, or stops.
func (a *Applier) applyOne(entry *raft.Log) (fsm.Applied, error) {
	a.applying.Store(entry.Index)

	// Only this goroutine changes the level, so it needs no lock.
	if entry.Type != raft.LogCommand || !feature.Has(a.State.machine.Level(), feature.FailedCommands) {
		return a.execute(entry, nil)
	}

	trial := &quorum.Trial{
		Entry: cluster.Refusal{Index: entry.Index, Term: entry.Term}, Self: a.State.node,
		Members: a.State.configurations.applied.get().Members, WasLogged: a.wasLogged(entry),
	}
	defer a.Agreement.Done()
	for {
		if err := a.Agreement.Await(a.Phase.Work, trial, entry); err != nil {
			a.hasHalted.Store(true)
			return fsm.Applied{}, err
		}
		if applied, err := a.execute(entry, trial); !errors.Is(err, errRebuilt) {
			return applied, err
		}
	}
}

// execute applies an entry once. After a failure the state is undefined. So before the lock is released, the state is
// rebuilt, or the node has failed. The trial is nil if no command can be refused.
func (a *Applier) execute(entry *raft.Log, trial *quorum.Trial) (applied fsm.Applied, err error) {
	start := time.Now()
	a.execution.Begin(entry.Index)
	if a.Before != nil {
		a.Before(a.Phase.Failed, entry.Index)
	}

	s, notes := a.State, a.Agreement.Notes()
	s.mu.Lock()
	defer s.mu.Unlock()

	before := s.machine.Digest()
	s.machine.Sabotage(a.Halfway)
	err = a.execution.Run(s.machine, func() (err error) {
		applied, err = s.applyLocked(entry, notes, a.Archive)
		return err
	})
	a.Metrics.Apply.Observe(time.Since(start).Seconds())

	refusal, isRefused := notes.Of(entry)
	if err == nil {
		a.observe(entry, refusal, applied.StateDigest)
		return applied, nil
	}

	if position, inCommand := s.machine.Failed(); inCommand && trial != nil && !isRefused {
		a.lastFailure.Store(new(a.execution.Failure(err)))
		a.Logger.Error("a command has failed", "index", entry.Index, "position", position, "error", err)
		if trial.Failures == 0 && !trial.WasLogged {
			if err := a.Record.SetUndecided(entry.Index); err != nil {
				a.Logger.Error("a failure is not recorded", "error", err)
			}
		}
		a.Agreement.Failed(trial, position)
		if s.rebuildLocked(a, entry.Index, before) {
			return fsm.Applied{}, errRebuilt
		}
	}
	a.failEntry(err)
	return fsm.Applied{}, err
}

// applyLocked changes the state by an entry, and with it all that must not be seen to lag behind the state.
func (s *State) applyLocked(entry *raft.Log, notes refusals.Notes, archive Archive) (fsm.Applied, error) {
	applied, err := notes.Apply(s.machine, entry)
	if entry.Type == raft.LogConfiguration {
		s.configurations.applied.set(entry.Index, raft.DecodeConfiguration(entry.Data))
	}

	if err == nil {
		s.pictures.follow(entry, s.machine)
		s.meetLocked()
		archive.Follow(s.machine.History(), applied.Sealed)
		s.exports.follow(s.machine)
	}
	return applied, err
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
func (a *Applier) observe(entry *raft.Log, refusal cluster.Refusal, state cluster.Digest) {
	if a.Observe == nil {
		return
	}

	observed := AppliedEntry{Incarnation: a.State.node.Number, Index: entry.Index, State: state, Refusal: refusal}
	if entry.Type == raft.LogConfiguration {
		observed.Members, observed.Appended = election.Members(raft.DecodeConfiguration(entry.Data)), entry.AppendedAt
	} else {
		observed.Data = entry.Data
	}
	a.Observe(observed)
}
