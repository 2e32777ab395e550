package state

import (
	"errors"
	"fmt"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/program/safetext"
	"dems/node/internal/bugs"
	"dems/node/internal/refusals"
	"dems/node/storage"
)

// Load initialises the state from the newest Raft snapshot in the data directory, and reads the record of failures. It
// must be called before anything else uses the state. a.Archive may still be nil.
func (a *Applier) Load() error {
	a.execution = a.State.Watch.Execute(a.exitOnHang)
	a.execution.Crashes = a.Crashes

	if meta := a.Folder.Newest; meta != nil {
		machine, err := refusals.ReadSnapshot(a.Folder, a.Cities, meta.ID)
		if errors.Is(err, cluster.ErrNewer) {
			return fmt.Errorf("snapshot %s in %s: %w", meta.ID, a.Dir, err)
		}
		if breach, isBroken := errors.AsType[*fsm.Breach](err); isBroken {
			return fmt.Errorf("%w: snapshot %s in %s is intact, but: %w; keep the data directory, see %s, and run "+
				"demsd recover --data-dir %s --to FILE", ErrBug, meta.ID, a.Dir, breach, bugsPage, safetext.ShellWord(a.Dir))
		}
		if err != nil {
			return a.Folder.Damaged(fmt.Errorf("snapshot %s in %s cannot be restored: %w", meta.ID, a.Dir, err))
		}
		if err := a.Folder.CheckRestored(machine.BackupID(), machine.Cities()); err != nil {
			return err
		}
		a.State.begin = machine.Index()
		a.State.install(machine, meta)
		a.Past.Restored(machine.Index(), machine.Digest())
		a.Agreement.Restored(machine.Index(), machine.Refusals())
		a.forgetFailureUpTo(machine.Index())
		a.State.applied.advance(machine.Index())
	}

	// IsUnvoted says that the node has published no vote (digest of its results) for the failed entry or a later one.
	// Only then may it help to refuse a command of that entry; see mayHaveVoted. But the record of failures may be an
	// outdated copy. If other files prove that the node has finished executing the entry, it may also have voted, so
	// the failure is deleted. A failure of an entry that the snapshot covers was already deleted above.
	switch last := a.Record.Entry(); {
	case last.IsUnvoted && storage.HasExecuted(a.Dir, last.Index):
		a.forgetFailureUpTo(last.Index)
	case last.IsUnvoted:
		a.previousRun.firstUnvoted = last.Index
	}

	if last := a.Record.Entry(); last.Cause == bugs.Hangs {
		a.previousRun.hang = last
	}

	a.revoke()
	a.followTopology()
	if extent := a.Folder.Extent; extent.ConfigurationIndex > 0 {
		a.State.Logged(extent.ConfigurationIndex, extent.Configuration)
	}
	return nil
}
