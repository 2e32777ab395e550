package state

import (
	"runtime"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/program/crash"
	"dems/node/internal/resources"
)

// rebuildLocked undoes a failed execution of the entry at index. It discards the state, and rebuilds the state before
// that entry by replaying the log from the savepoint, a recent copy-on-write copy of the state. If the bug has also
// damaged the savepoint, it starts from a Raft snapshot instead. had is the digest before the entry, and rebuildLocked
// reports whether it has reproduced it.
func (s *State) rebuildLocked(a *Applier, index uint64, had cluster.Digest) bool {
	defer resources.TakeSpareThread()() // the node must keep responding to Raft and its peers meanwhile
	began := time.Now()
	s.machine = fsm.New(a.Cities)
	s.pictures = pictures{}

	var machine *fsm.Machine
	notes := a.Agreement.Notes()
	err := crash.Catch(a.Logger, "the return to the savepoint", func() (err error) {
		if machine, err = s.savepoint.Restore(); err != nil {
			return err
		}
		return notes.Replay(a.Folder, machine, machine.Index()+1, index, had)
	})
	if err != nil {
		a.Logger.Warn("the state is read from the disk to undo a failed command, which takes longer", "because", err)
		machine = nil
		s.savepoint = nil
		runtime.GC() // two states may not fit into memory

		err = crash.Catch(a.Logger, "the rebuilding of the state", func() (err error) {
			machine, err = notes.Rebuild(a.Folder, a.Cities, index, had)
			return err
		})
	}
	if err != nil {
		a.Logger.Error("this node cannot undo a failed command, because its data cannot be rebuilt", "error", err)
		return false
	}

	s.machine = machine
	s.savepoint = machine.Savepoint()
	a.Logger.Info("the failed command was undone, and this node's data is intact",
		"index", machine.Index(), "took", time.Since(began))
	return true
}
