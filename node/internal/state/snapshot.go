package state

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"dems/fsm"
	"dems/internal/program/pace"
	"dems/node/election"
	"dems/node/internal/bugs"
	"dems/node/internal/resources"
	"dems/node/internal/votes"
	"dems/node/storage"

	"github.com/hashicorp/raft"
)

var errStaleLog = errors.New("the end of this node's log was never committed and contradicts the leader's " +
	"snapshot: start the node again, which removes it")

// Snapshot implements raft.FSM.
func (a *Applier) Snapshot() (raft.FSMSnapshot, error) {
	if err := a.Stuck(); err != nil { // Raft takes the entries after the stuck one for applied, and would cut them off
		return nil, err
	}

	taken, err := a.State.Take(context.Background())
	if err != nil {
		return nil, err
	}
	return &snapshot{taken, a, a.broken.Load()}, nil
}

// Restore implements raft.FSM for a snapshot that the leader sent. It deletes a snapshot that
// cannot be used or that a majority of the voters contradicts: as the newest one, it would make the
// next start fail or spread a wrong state. The node fails if its log contradicts the snapshot.
func (a *Applier) Restore(reader io.ReadCloser) error {
	received, err := storage.Received(reader)
	if err != nil {
		return err
	}
	machine, err := fsm.Restore(reader, a.Cities)
	if err == nil && machine.Index() < a.State.Applied() {
		err = fmt.Errorf("the snapshot ends at index %d, but %d is applied here", machine.Index(), a.State.Applied())
	}
	if err == nil {
		err = a.Confirm(context.Background(), installTimeout, election.Members(received.Configuration),
			machine.Index(), machine.Digest(), false)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("snapshot from the leader: %w", err), a.Folder.Snapshots.Remove(received.ID))
	}
	contradicts, err := a.Folder.Log.Contradicts(received)
	if contradicts {
		err = errStaleLog
	}
	if err != nil {
		a.Phase.Fail(err)
		return err
	}
	// The node must not look complete with a state whose segments it lacks.
	if err := a.Archive.BeforeInstall(machine.History()); err != nil {
		a.Phase.Fail(err)
		return err
	}
	a.State.install(machine, received)
	a.Past.Restored(machine.Index(), machine.Digest())
	a.Committed.Add(received.Index, received.Term)
	a.followTopology()
	a.Archive.Installed(machine)
	a.snapshotFailure.Store(nil)
	a.forgetBreachUpTo(machine.Index())
	a.broken.Store(nil)
	a.Agreement.Restored(machine.Index(), machine.Refusals())
	a.forgetFailureUpTo(machine.Index())
	a.revoke()
	a.State.applied.advance(machine.Index())
	a.Logger.Info("installed a snapshot from the leader", "index", machine.Index(), "digest", machine.Digest())
	a.MembersChanged()
	return nil
}

// snapshot is the state at one index. It implements raft.FSMSnapshot.
type snapshot struct {
	*fsm.Snapshot
	applier       *Applier
	earlierBreach *brokenState // of an earlier state, or nil
}

const (
	// installTimeout bounds asking the voters about a snapshot from the leader. Nothing is applied
	// meanwhile.
	installTimeout = 500 * time.Millisecond
	// takeTimeout bounds asking them about a snapshot of this node's own state. Only the snapshot
	// waits.
	takeTimeout = 5 * time.Second
	// pacedEntries is after how many further entries the check of a snapshot stops resting. The voters have
	// to remember its state when they are asked.
	pacedEntries = votes.MaxPastStates / 4
)

// Persist implements raft.FSMSnapshot. It makes the records that the state counts durable first:
// Raft does not replay them after the snapshot.
//
// It refuses a snapshot whose state does not fit its digest or is not what a majority of the voters
// had. So a wrong state does not spread. The node goes on until its peers have judged it. It also refuses one
// that breaks an invariant, or whose bytes do not give that state back: no node could load it, and the log would be gone.
// After an error, Raft deletes the file, and keeps the log and the previous snapshot.
func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	err := s.applier.State.Watch.Do("the snapshot", func(task *bugs.Task) error {
		task.Rest()
		return s.persist(sink, task)
	})
	if err != nil {
		s.applier.snapshotFailure.Store(&err)
		return err
	}

	s.applier.snapshotFailure.Store(nil)
	s.applier.forgetBreachUpTo(s.Index())
	s.applier.broken.CompareAndSwap(s.earlierBreach, nil)
	return nil
}

func (s *snapshot) persist(sink raft.SnapshotSink, task *bugs.Task) error {
	defer resources.TakeSpareThread()()

	ctx, pacer := context.Background(), pace.New(s.applier.State.Applied)
	pauseCheck := func() {
		if s.applier.State.Applied() < s.Index()+pacedEntries {
			pacer.Pause()
		}
	}

	if err := s.applier.Archive.Check(ctx, s.Snapshot, task.After(pauseCheck)); err != nil {
		return err
	}
	task.Rest()
	if err := s.applier.ConfirmOwn(ctx, s.Snapshot); err != nil {
		return err
	}

	task.Step()
	if err := s.applier.checkInvariants(ctx, s.Snapshot, task.After(pacer.Pause)); err != nil {
		return err
	}
	if _, err := s.WriteTo(task.Writer(pacer.Writer(sink))); err != nil {
		return err
	}
	if err := s.readBack(sink.ID(), task.After(pacer.Pause), task); err != nil {
		return fmt.Errorf("the snapshot was written, but failed its check when it was read back: %w", err)
	}

	task.Rest()
	return sink.Close()
}

// readBack returns an error unless the records in the unfinished snapshot id have the digest that the voters confirmed.
// Checksums cannot show that, because a writer with a bug computes them over its own wrong bytes.
func (s *snapshot) readBack(id string, pause func(), task *bugs.Task) error {
	return s.applier.Folder.Snapshots.ReadUnfinished(id, func(written io.Reader) error {
		outline, err := fsm.ReadOutline(pausingReader{written, task, pause}, s.applier.Cities)
		switch {
		case err != nil:
			return err
		case outline.BackupID() != s.BackupID():
			return fmt.Errorf("it holds %s, not %s", outline.BackupID(), s.BackupID())
		case outline.Cities().String() != s.Cities().String(): // the digest does not cover the names in the head
			return fmt.Errorf("it has the cities %s, not %s", outline.Cities(), s.Cities())
		}
		return nil
	})
}

// pausingReader rests its task during each read, because a slow disk is no hang. Then it calls pause.
type pausingReader struct {
	from  io.Reader
	task  *bugs.Task
	pause func()
}

func (r pausingReader) Read(data []byte) (int, error) {
	r.task.Rest()
	defer r.pause()
	return r.from.Read(data)
}

func (s *snapshot) Release() {}

// ConfirmOwn returns an error unless a majority of the voters has had a state of this node.
func (a *Applier) ConfirmOwn(ctx context.Context, taken *fsm.Snapshot) error {
	return a.Confirm(ctx, takeTimeout, a.State.Configuration().Members, taken.Index(), taken.Digest(), true)
}

// SnapshotFailure returns why the last snapshot was not kept, nil if it was.
func (a *Applier) SnapshotFailure() error {
	if failure := a.snapshotFailure.Load(); failure != nil {
		return *failure
	}
	return nil
}
