package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"dems/backup"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/program/crash"
	"dems/node/citylog"
	"dems/node/internal/resources"
	"dems/node/internal/slots"
	"dems/quorum"
)

// MaxBackups is how many backups a node sends simultaneously. Each holds a copy-on-write snapshot, which takes more
// memory as the state changes.
const MaxBackups = 2

// checkedPartPause is the time between two parts of a backup while its invariants are being checked; see partWriter. It
// is well below the 30 s that a front end waits for a part.
const checkedPartPause = 3 * time.Second

// Backups sends backups of a running node.
type Backups struct {
	Archive *Archive
	State   interface {
		WaitToAnswer(ctx context.Context, index uint64) error
		Take(ctx context.Context) (*fsm.Snapshot, error)
	}
	Sending   slots.Slots                        // has MaxBackups slots
	Work      context.Context                    // ends when the node is to stop
	MayAnswer func() error                       // returns nil if front ends may read the node's state
	View      func(context.Context) *quorum.View // asks the peers for their status, including their gaps

	// CheckInvariants checks a snapshot's consistency. It also reports a violation as a problem of the node.
	CheckInvariants func(*fsm.Snapshot) error
}

// Backup implements cluster.Replica. The node checks the state's digest and invariants, and that the history matches
// the state. That does not show that the state is correct: the caller has to ask other nodes whether they have the same
// state at that index.
func (b *Backups) Backup(ctx context.Context, minIndex uint64, send func(cluster.BackupPart) error) error {
	return b.backup(ctx, minIndex, true, send)
}

// BackupState implements cluster.StateSaver. It is like Backup, but omits the history.
func (b *Backups) BackupState(ctx context.Context, minIndex uint64, send func(cluster.BackupPart) error) error {
	return b.backup(ctx, minIndex, false, send)
}

func (b *Backups) backup(ctx context.Context, minIndex uint64, withHistory bool,
	send func(cluster.BackupPart) error) error {
	if err := b.MayAnswer(); err != nil {
		return err
	}
	release, err := b.Sending.Take()
	if err != nil {
		return cluster.NewReplicaError(cluster.NotReady, err)
	}
	defer release()
	if err := b.State.WaitToAnswer(ctx, max(minIndex, 1)); err != nil { // a backup's ID cannot have index 0
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(b.Work, func() { cancel(cluster.ErrStopping) })()
	taken, err := b.State.Take(ctx)
	if err != nil {
		return cluster.NewReplicaError(cluster.NotReady, err)
	}
	head := backup.HeadOf(taken)
	if !withHistory && !head.Parts {
		return cluster.NewReplicaError(cluster.BadRequest, errors.New("at level 1 every backup includes the city logs"))
	}
	if err := send(cluster.BackupPart{ID: head.ID}); err != nil {
		return err
	}

	defer resources.TakeSpareThread()()
	err = b.Archive.Check(ctx, taken, noPause)
	// Saving the state matters more than a complete history. Check has failed before verifying the digest, so that is
	// done here. head.Parts selects the format in which pieces of the history may be missing.
	if err != nil && b.mayLackHistory(ctx, err) && taken.Recompute() == taken.Digest() {
		head.Parts, err = true, nil
	}
	if err != nil {
		return cluster.NewReplicaError(cluster.NotReady, err)
	}

	// A state that violates an invariant could not be restored. The client only stores the records without loading
	// them, so the node has to check. The check runs while the backup is being sent.
	invariants := startCheck(b.Archive.config.Logger, func() error { return b.CheckInvariants(taken) })
	defer func() { <-invariants.done }()

	w, err := backup.NewWriter(partWriter{ctx, send, invariants}, head)
	if err == nil {
		_, err = taken.WriteTo(w.State())
	}
	switch {
	case err != nil || !withHistory:
	case head.Parts:
		err = (&historyCopy{from: b.Archive, askPeers: b.View, to: w}).run(ctx, backup.HistoryOf(taken))
	default:
		err = b.writeCityLogs(w, head.Logs)
	}
	if err == nil {
		err = invariants.wait(nil)
	}
	if err != nil {
		return err
	}
	return w.Close()
}

// mayLackHistory reports whether a backup should continue with whatever history is available, although Archive.Check
// has returned err.
func (b *Backups) mayLackHistory(ctx context.Context, err error) bool {
	// In a deleted data directory, syncing the history fails, and this backup may be the only way to save the state.
	if b.Archive.config.Folder.Deletion.Check() {
		return true
	}
	return errors.Is(err, citylog.ErrGap) && b.areGapsLost(ctx)
}

// areGapsLost reports whether the city log records from feature level 1 that this node lacks are unavailable
// everywhere: repairs have failed repeatedly, and no responding member has them. Otherwise the backup should fail,
// because another node or a later attempt can produce a complete one.
func (b *Backups) areGapsLost(ctx context.Context) bool {
	gaps := b.Archive.logs.Gaps()
	if len(gaps) == 0 || slices.ContainsFunc(gaps, func(gap citylog.Gap) bool { return !gap.Lasting }) {
		return false
	}

	view := b.View(ctx)
	return !slices.ContainsFunc(gaps, func(gap citylog.Gap) bool { return view.AnybodyHas(gap.File) })
}

// runningCheck is an invariant check that runs in its own goroutine, because it may take longer than a front end waits
// for the next part of a backup.
type runningCheck struct {
	done chan struct{}
	err  error // valid once done is closed
}

func startCheck(logger *slog.Logger, check func() error) *runningCheck {
	c := &runningCheck{done: make(chan struct{})}
	go func() {
		defer close(c.done)
		c.err = crash.Catch(logger, "the check of a backup", check)
	}()
	return c
}

// wait waits for the check and returns its result. It returns nil if until fires first. until may be nil.
func (c *runningCheck) wait(until <-chan time.Time) error {
	select {
	case <-c.done:
		if c.err != nil {
			return cluster.NewReplicaError(cluster.NotReady, c.err)
		}
	case <-until:
	}
	return nil
}

// partWriter sends each write as one part of a backup. While check is running, it sends only one part per
// checkedPartPause. A quick check thus fails before any data is sent, and a slow one does not make the front end time
// out.
type partWriter struct {
	ctx   context.Context
	send  func(cluster.BackupPart) error
	check *runningCheck
}

func (p partWriter) Write(data []byte) (int, error) {
	if err := cmp.Or(p.check.wait(time.After(checkedPartPause)), context.Cause(p.ctx)); err != nil {
		return 0, err
	}
	if err := p.send(cluster.BackupPart{Data: data}); err != nil {
		return 0, err
	}
	return len(data), nil
}

// writeCityLogs writes the city logs of a level-1 backup. The caller has checked that they have no gaps.
func (b *Backups) writeCityLogs(w *backup.Writer, logs []fsm.CityLog) error {
	for _, log := range logs {
		for number := uint64(0); number < log.Records; {
			page, err := b.Archive.logs.Page(log.City, number, log.Records, citylog.MaxPageBytes)
			if err == nil && len(page.Records) == 0 {
				err = fmt.Errorf("the city log of %s ends at record %d", log.City, number)
			}
			if err != nil {
				return cluster.NewReplicaError(cluster.NotReady, err)
			}
			if err := w.Records(log.City, page.Records); err != nil {
				return err
			}
			number += uint64(bytes.Count(page.Records, []byte{'\n'}))
		}
	}
	return nil
}
