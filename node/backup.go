package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"dems/access"
	"dems/backup"
	"dems/cluster"
	"dems/fsm"
	"dems/node/citylog"
	"dems/node/internal/resources"
)

// maxBackups is how many backups a node sends at once. Each keeps a copy of what changes meanwhile.
const maxBackups = 2

// Backup implements cluster.Replica. The node only compares the state with its digest and the
// history with the state. The caller has to ask other nodes whether they have the same state at
// that index.
func (s *server) Backup(ctx context.Context, minIndex uint64, send func(cluster.BackupPart) error) error {
	return s.backup(ctx, minIndex, true, send)
}

var _ cluster.StateSaver = served{}

// BackupState implements cluster.StateSaver, as served.Backup does.
func (s served) BackupState(ctx context.Context, minIndex uint64, send func(cluster.BackupPart) error) error {
	if _, err := s.server.authorize(ctx, "save a backup", access.Auditor, access.Operator); err != nil {
		return err
	}
	return s.server.backup(ctx, minIndex, false, heldMessages(ctx, s, send))
}

func (s *server) backup(ctx context.Context, minIndex uint64, withHistory bool,
	send func(cluster.BackupPart) error) error {
	if err := s.mayAnswer(); err != nil {
		return err
	}
	release, err := s.backups.Take()
	if err != nil {
		return cluster.NewReplicaError(cluster.NotReady, err)
	}
	defer release()
	if err := s.waitApplied(ctx, max(minIndex, 1)); err != nil { // the ID of a backup needs an index
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(s.work, func() { cancel(cluster.ErrStopping) })()
	taken, err := s.state.take(ctx)
	if err != nil {
		return cluster.NewReplicaError(cluster.NotReady, err)
	}
	head := backup.HeadOf(taken.Snapshot)
	if !withHistory && !head.Parts {
		return cluster.NewReplicaError(cluster.BadRequest, errors.New("at level 1 every backup has the city logs"))
	}
	if err := send(cluster.BackupPart{ID: head.ID}); err != nil {
		return err
	}

	defer resources.TakeSpareThread()()
	err = taken.check(ctx)
	if errors.Is(err, citylog.ErrGap) && s.areGapsLost(ctx) && taken.Recompute() == taken.Digest() {
		head.Parts, err = true, nil
	}
	if err != nil {
		return cluster.NewReplicaError(cluster.NotReady, err)
	}

	w, err := backup.NewWriter(pieces{ctx, send}, head)
	if err == nil {
		_, err = taken.WriteTo(w.State())
	}
	switch {
	case err != nil || !withHistory:
	case head.Parts:
		err = (&historyCopy{server: s, to: w}).run(ctx, backup.HistoryOf(taken))
	default:
		err = s.writeCityLogs(w, head.Logs)
	}
	if err != nil {
		return err
	}
	return w.Close()
}

// areGapsLost reports whether no other node could give a backup of level 1 with the logs that this one lacks.
func (s *server) areGapsLost(ctx context.Context) bool {
	gaps := s.state.logs.Gaps()
	if len(gaps) == 0 || slices.ContainsFunc(gaps, func(gap citylog.Gap) bool { return !gap.Lasting }) {
		return false
	}

	view := s.manager.View(ctx)
	return !slices.ContainsFunc(gaps, func(gap citylog.Gap) bool { return view.AnybodyHas(gap.File) })
}

// pieces is a writer that sends every write as a part of a backup.
type pieces struct {
	ctx  context.Context
	send func(cluster.BackupPart) error
}

func (p pieces) Write(data []byte) (int, error) {
	if err := context.Cause(p.ctx); err != nil {
		return 0, err
	}
	if err := p.send(cluster.BackupPart{Data: data}); err != nil {
		return 0, err
	}
	return len(data), nil
}

// writeCityLogs writes the city logs of level 1, which are complete.
func (r *replica) writeCityLogs(w *backup.Writer, logs []fsm.CityLog) error {
	for _, log := range logs {
		for number := uint64(0); number < log.Records; {
			page, err := r.state.logs.Page(log.City, number, log.Records, citylog.MaxPageBytes)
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
