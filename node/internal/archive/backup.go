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

// MaxBackups is how many backups a node sends at once. Each keeps a copy of what changes meanwhile.
const MaxBackups = 2

// checkedPartPause is well below the 30 s that a front end waits for a part.
const checkedPartPause = 3 * time.Second

// Backups sends backups of a running node.
type Backups struct {
	Archive *Archive
	State   interface {
		WaitToAnswer(ctx context.Context, index uint64) error
		Take(ctx context.Context) (*fsm.Snapshot, error)
	}
	Sending   slots.Slots                        // MaxBackups of them
	Work      context.Context                    // ends when the node is to stop
	MayAnswer func() error                       // nil if front ends may see the node's state
	View      func(context.Context) *quorum.View // asks the peers what they have

	CheckInvariants func(*fsm.Snapshot) error // also makes a breach a problem of the node
}

// Backup implements cluster.Replica. The node only checks the state's digest and invariants, and compares the
// history with the state. The caller has to ask other nodes whether they have the same state at
// that index.
func (b *Backups) Backup(ctx context.Context, minIndex uint64, send func(cluster.BackupPart) error) error {
	return b.backup(ctx, minIndex, true, send)
}

// BackupState implements cluster.StateSaver, as Backup does.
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
	if err := b.State.WaitToAnswer(ctx, max(minIndex, 1)); err != nil { // the ID of a backup needs an index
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
	if err != nil && b.mayLackHistory(ctx, err) && taken.Recompute() == taken.Digest() {
		head.Parts, err = true, nil
	}
	if err != nil {
		return cluster.NewReplicaError(cluster.NotReady, err)
	}

	// Nobody could restore a broken state, and the client does not build it.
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

// mayLackHistory reports whether a backup continues with the history that can be found, although Check has returned err.
func (b *Backups) mayLackHistory(ctx context.Context, err error) bool {
	// Nothing can be made durable in a deleted data folder, and this backup may be the only way to save the state.
	if b.Archive.config.Folder.Deletion.Check() {
		return true
	}
	return errors.Is(err, citylog.ErrGap) && b.areGapsLost(ctx)
}

// areGapsLost reports whether no other node could give a backup of level 1 with the logs that this one lacks.
func (b *Backups) areGapsLost(ctx context.Context) bool {
	gaps := b.Archive.logs.Gaps()
	if len(gaps) == 0 || slices.ContainsFunc(gaps, func(gap citylog.Gap) bool { return !gap.Lasting }) {
		return false
	}

	view := b.View(ctx)
	return !slices.ContainsFunc(gaps, func(gap citylog.Gap) bool { return view.AnybodyHas(gap.File) })
}

// runningCheck is a check that may take longer than a front end waits for the next part of a backup.
type runningCheck struct {
	done chan struct{}
	err  error
}

func startCheck(logger *slog.Logger, check func() error) *runningCheck {
	c := &runningCheck{done: make(chan struct{})}
	go func() {
		defer close(c.done)
		c.err = crash.Catch(logger, "the check of a backup", check)
	}()
	return c
}

// wait returns the result of the check, or nil if until comes first.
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

// partWriter is a writer that sends every write as a part of a backup. While the check runs, it sends one in each
// checkedPartPause. So a short check fails before the first part, and a long one leaves nobody waiting in silence.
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

// writeCityLogs writes the city logs of level 1, which are complete.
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
