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
	// Raft believes that a stuck node has applied the entries that ApplyBatch skipped. It would label the snapshot with
	// their index, and delete them from the log.
	if err := a.Stuck(); err != nil {
		return nil, err
	}

	taken, err := a.State.Take(context.Background())
	if err != nil {
		return nil, err
	}
	return &snapshot{taken, a, a.broken.Load()}, nil
}

// Restore implements raft.FSM for a snapshot that the leader sent. Raft has already stored the snapshot, and
// acknowledges it if Restore returns nil. The snapshot that a node starts with is read by Load instead.
//
// Restore first checks the snapshot, then replaces the state, then updates the parts of the node that follow the state,
// and finally advances the applied index. Other goroutines keep running meanwhile, so the order matters wherever a
// comment says so.
func (a *Applier) Restore(reader io.ReadCloser) error {
	received, err := storage.Received(reader)
	if err != nil {
		return err
	}

	// All checks come before the first change, because the old state cannot be brought back. Decoding verifies
	// the records against the digest, and only then are the voters asked about that digest. A snapshot that fails is
	// deleted: as the newest one on disk, it would make the next start fail, or spread a wrong state.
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

	// If the log contradicts the snapshot, Raft would keep the stale entries, so the node must stop without
	// acknowledging it. The next start removes the log, and relies on the snapshot instead. This check therefore
	// follows those above, which delete a snapshot that is not to be trusted.
	contradicts, err := a.Folder.Log.Contradicts(received)
	if contradicts {
		err = errStaleLog
	}
	if err != nil {
		a.Phase.Fail(err)
		return err
	}

	// The archive works out which of the snapshot's history segments this node lacks. That precedes install, because
	// the node's status reports the state's index together with the missing segments. It would otherwise show the new
	// index with a complete history, and the cluster might let a node leave whose copy is still needed. The step also
	// precedes Archive.Installed, which reads the history that is set here.
	if err := a.Archive.BeforeInstall(machine.History()); err != nil {
		a.Phase.Fail(err)
		return err
	}

	// This precedes install, because it compares the snapshot with what the node has applied.
	a.Erasures.Installing(machine)

	// From here on, readers see the new state, and Restore returns no more errors.
	a.State.install(machine, received)

	// The snapshot stands in for entries that this node never applies, so the node records what ApplyBatch would have:
	// the digest that peers ask for, and the committed term. These two steps don't depend on their neighbours.
	a.Past.Restored(machine.Index(), machine.Digest())
	a.Committed.Add(received.Index, received.Term)

	// followTopology reads the installed state, and Archive.Installed requires it too, so both follow install. The
	// latter also precedes the advance of the applied index: State.Take waits for that index, and then expects the city
	// logs to know about all records that the state counts.
	a.followTopology()
	a.Archive.Installed(machine)

	// A failed snapshot or a breach (a violated invariant) concerned the state that has just been discarded, whose
	// entries will never be replayed. These three steps can run in any order, but only once the installation is
	// certain.
	a.snapshotFailure.Store(nil)
	a.forgetBreachUpTo(machine.Index())
	a.broken.Store(nil)

	// The snapshot's refusals (see trial.go) must be known before the applied index advances. Agreement.Testify reports
	// both, and a peer takes an applied entry without a refusal as evidence that its commands were executed.
	a.Agreement.Restored(machine.Index(), machine.Refusals())

	// If an entry up to the snapshot's index has failed here, the node no longer has to execute it, and is not stuck.
	a.forgetFailureUpTo(machine.Index())

	// revoke reads the installed state, so it follows install.
	a.revoke()

	// As in publish, the applied index advances after all other updates. It wakes the goroutines that wait for the
	// index, including the one that declares the node ready to serve requests.
	a.State.applied.advance(machine.Index())
	a.Logger.Info("installed a snapshot from the leader", "index", machine.Index(), "digest", machine.Digest())

	// This only wakes the goroutines of package repair. They read the members from the state, so it follows install.
	a.MembersChanged()
	return nil
}

// snapshot is the state at one index. It implements raft.FSMSnapshot.
type snapshot struct {
	*fsm.Snapshot
	applier       *Applier
	earlierBreach *brokenState // Applier.broken when the snapshot was taken, or nil
}

const (
	// installTimeout bounds asking the voters about a snapshot from the leader. It is short, because no entries are
	// applied meanwhile.
	installTimeout = 500 * time.Millisecond
	// takeTimeout bounds asking the voters about a snapshot of this node's own state. It can be longer, because entries
	// continue to be applied.
	takeTimeout = 5 * time.Second
	// pacedEntries limits the throttling of a snapshot's digest check. Once this many entries have been applied since
	// the snapshot was taken, the check runs at full speed. The voters are asked about the digest afterwards, and they
	// remember only their last votes.MaxPastStates digests.
	pacedEntries = votes.MaxPastStates / 4
)

// Persist implements raft.FSMSnapshot. Raft deletes log entries once a snapshot is kept, so Persist returns an error
// unless the snapshot passes all checks in persist. Raft then deletes the file, and keeps the log and the previous
// snapshot. The node keeps running even if its state is wrong, because it is for its peers to convict it.
//
// A node that is stopping abandons the snapshot, because Raft's shutdown would wait for it. Nothing is lost, since the log
// still has the entries, so this doesn't count as a failed snapshot.
func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	ctx := s.applier.Phase.Work
	err := s.applier.State.Watch.Do("the snapshot", func(task *bugs.Task) error {
		task.AbandonWith(ctx)
		task.Rest()
		return s.persist(ctx, sink, task)
	})
	if err != nil {
		if ctx.Err() == nil {
			s.applier.snapshotFailure.Store(&err)
		}
		return err
	}

	// The snapshot satisfies the invariants, so an earlier breach is over. One that was found since the snapshot was
	// taken may be in a later state, and stays.
	s.applier.snapshotFailure.Store(nil)
	s.applier.forgetBreachUpTo(s.Index())
	s.applier.broken.CompareAndSwap(s.earlierBreach, nil)
	return nil
}

// persist checks the snapshot, and writes it to sink. It reports its progress to task, the watchdog for hangs: Step
// starts the timer for a computation, and Rest stops it during a wait for the disk or the network.
func (s *snapshot) persist(ctx context.Context, sink raft.SnapshotSink, task *bugs.Task) error {
	defer resources.TakeSpareThread()()

	pacer := pace.New(s.applier.State.Applied)
	pauseCheck := func() {
		if s.applier.State.Applied() < s.Index()+pacedEntries {
			pacer.Pause()
		}
	}

	// Sync the history up to the snapshot's index, because those entries will not be replayed to recreate it. Then
	// recompute the digest from the records: the voters confirm only the digest, which says nothing about records that
	// were corrupted in memory.
	if err := s.applier.Archive.Check(ctx, s.Snapshot, task.After(pauseCheck)); err != nil {
		return err
	}
	task.Rest()
	// A state that no majority has had must not replace the log, or be sent to other nodes. This precedes the slow
	// steps below, so that the voters still remember the digest.
	if err := s.applier.ConfirmOwn(ctx, s.Snapshot); err != nil {
		return err
	}

	task.Step()
	// No node could load a snapshot that violates an invariant, even if a majority has the same state.
	if err := s.applier.checkInvariants(ctx, s.Snapshot, task.After(pacer.Pause)); err != nil {
		return err
	}
	if _, err := s.WriteTo(task.Writer(pacer.Writer(sink))); err != nil {
		return err
	}
	// This precedes sink.Close, which makes the snapshot the one that the next start loads.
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
		case outline.Cities().String() != s.Cities().String(): // the digest doesn't cover the header's city names
			return fmt.Errorf("it has the cities %s, not %s", outline.Cities(), s.Cities())
		}
		return nil
	})
}

// pausingReader stops the timer of task during each read, because a slow disk is not a hang. After the read, it calls
// pause, which throttles the work and starts the timer again.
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

// ConfirmOwn returns an error unless a majority of the voters had the same digest as taken, a snapshot of this node's
// state, at its index.
func (a *Applier) ConfirmOwn(ctx context.Context, taken *fsm.Snapshot) error {
	return a.Confirm(ctx, takeTimeout, a.State.Configuration().Members, taken.Index(), taken.Digest(), true)
}

// SnapshotFailure returns the error of the last attempt to write a snapshot, or nil if that succeeded.
func (a *Applier) SnapshotFailure() error {
	if failure := a.snapshotFailure.Load(); failure != nil {
		return *failure
	}
	return nil
}
