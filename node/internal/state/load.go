package state

import (
	"errors"
	"fmt"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/program/quote"
	"dems/node/internal/bugs"
	"dems/node/internal/refusals"
	"dems/node/storage"
)

// Load begins with the newest snapshot of the data folder, before anybody else uses the state. It does not need
// the archive.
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
				"demsd recover --data-dir %s --to FILE", ErrBug, meta.ID, a.Dir, breach, bugsPage, quote.Shell(a.Dir))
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

	// An older record is a valid file. Only the snapshot and the other files show that the node has voted since.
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
