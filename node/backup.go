package node

import (
	"bytes"
	"context"
	"fmt"

	"dems/backup"
	"dems/cluster"
	"dems/fsm"
	"dems/node/citylog"
)

// maxBackups is how many backups a node sends at once. Each keeps a copy of what changes meanwhile.
const maxBackups = 2

// Backup implements cluster.Replica. The node only compares the state with its digest and the
// city logs with the state. The caller has to ask other nodes whether they have the same state at
// that index.
func (s *server) Backup(ctx context.Context, minIndex uint64, send func(cluster.BackupPart) error) error {
	if err := s.mayAnswer(); err != nil {
		return err
	}
	release, err := take(s.backups)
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
	if err := send(cluster.BackupPart{ID: taken.BackupID()}); err != nil {
		return err
	}
	if err := taken.check(ctx); err != nil {
		return cluster.NewReplicaError(cluster.NotReady, err)
	}
	return s.writeBackup(taken.Snapshot, pieces{ctx, send})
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

// writeBackup writes a backup of a snapshot whose city logs are complete.
func (r *replica) writeBackup(snapshot *fsm.Snapshot, to pieces) error {
	w, err := backup.NewWriter(to, backup.HeadOf(snapshot))
	if err != nil {
		return err
	}
	if _, err := snapshot.WriteTo(w.State()); err != nil {
		return err
	}
	for _, log := range snapshot.Logs() {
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
	return w.Close()
}
