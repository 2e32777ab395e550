package fakecluster

import (
	"cmp"
	"context"
	"io"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/frontend"
)

// BackupState implements frontend.StateSaver.
func (c *Cluster) BackupState(_ context.Context, begin func(frontend.Backup) (io.Writer, error)) error {
	c.mu.Lock()
	err := c.failureLocked()
	snapshot := c.machine.Snapshot()
	c.mu.Unlock()
	if err != nil || snapshot.Level() == cluster.Level1 {
		return cmp.Or(err, error(&dems.Error{Code: dems.UpgradeRequired}))
	}

	to, err := begin(frontend.Backup{ID: snapshot.BackupID(), Node: "n2", Agreeing: 2, Asked: 3})
	if err != nil {
		return err
	}
	w, err := backup.NewWriter(to, backup.HeadOf(snapshot))
	if err != nil {
		return err
	}
	if _, err := snapshot.WriteTo(w.State()); err != nil {
		return err
	}
	return w.Close()
}
