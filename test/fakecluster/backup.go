package fakecluster

import (
	"bytes"
	"context"
	"io"

	"dems"
	"dems/backup"
	"dems/frontend"
	"dems/fsm"
	"dems/internal/stored/logfile"
)

// Backup implements rest.Cluster. The backup has the state and the city logs of the cluster,
// and no votes.
func (c *Cluster) Backup(_ context.Context, begin func(frontend.Backup) (io.Writer, error)) error {
	c.mu.Lock()
	err := c.failureLocked()
	snapshot := c.machine.Snapshot()
	logs := make(map[string][]byte)
	for city, records := range c.records {
		logs[city.String()] = bytes.Join(records, nil)
	}
	c.mu.Unlock()
	if err != nil {
		return err
	}
	w, err := writeState(snapshot, begin)
	if err != nil {
		return err
	}

	history := backup.HistoryOf(snapshot)
	for _, log := range backup.Level1Logs(&history) {
		lines := logs[log.City.String()]
		if backup.HeadOf(snapshot).Parts {
			err = w.Level1(log, func(yield func([]byte, error) bool) { yield(lines, nil) })
		} else {
			err = w.Records(log.City, lines)
		}
		if err != nil {
			return err
		}
	}
	return w.Close()
}

// BackupState implements rest.Cluster.
func (c *Cluster) BackupState(_ context.Context, begin func(frontend.Backup) (io.Writer, error)) error {
	c.mu.Lock()
	snapshot, err := c.machine.Snapshot(), c.failureLocked()
	c.mu.Unlock()
	if err != nil {
		return err
	}

	w, err := writeState(snapshot, begin)
	if err != nil {
		return err
	}
	return w.Close()
}

// ReadLog implements rest.Cluster. It always fails, because there is no Raft log.
func (c *Cluster) ReadLog(context.Context, uint64) (*logfile.Confirmed, error) {
	return nil, dems.Errorf(dems.Unavailable, "The fake cluster has no Raft log.")
}

// writeState begins a backup.
func writeState(snapshot *fsm.Snapshot, begin func(frontend.Backup) (io.Writer, error)) (*backup.Writer, error) {
	to, err := begin(frontend.Backup{ID: snapshot.BackupID(), Node: "n2", Agreeing: 2, Asked: 3})
	if err != nil {
		return nil, err
	}
	w, err := backup.NewWriter(to, backup.HeadOf(snapshot))
	if err != nil {
		return nil, err
	}
	_, err = snapshot.WriteTo(w.State())
	return w, err
}
