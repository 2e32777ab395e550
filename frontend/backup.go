package frontend

import (
	"context"
	"io"

	"dems/cluster"
	"dems/frontend/internal/backups"
	"dems/internal/stored/logfile"
)

// Backup describes a backup.
type Backup struct {
	ID       cluster.BackupID
	Node     cluster.NodeID // the node that provides the backup
	Agreeing int            // voters that report the same state at the same index, including Node
	Asked    int            // voters that were asked
}

// StateSaver is a Cluster that can provide backups without the history. Core implements it.
type StateSaver interface {
	// BackupState is like Cluster.Backup, but omits the sealed history segments and the city log records that were
	// written at feature level 1. At level 1, where the city logs are part of the state, it fails with UpgradeRequired.
	BackupState(ctx context.Context, begin func(Backup) (io.Writer, error)) error
}

var _ StateSaver = (*Core)(nil)

// Backup implements Cluster. It asks one node after another for a backup. It passes a backup on
// only if a majority of the voters report that they had the same state at the same index.
func (c *Core) Backup(ctx context.Context, begin func(Backup) (io.Writer, error)) error {
	return c.saver.Save(ctx, true, func(info backups.Backup) (io.Writer, error) { return begin(Backup(info)) })
}

// BackupState implements StateSaver.
func (c *Core) BackupState(ctx context.Context, begin func(Backup) (io.Writer, error)) error {
	return c.saver.Save(ctx, false, func(info backups.Backup) (io.Writer, error) { return begin(Backup(info)) })
}

// ReadLog returns the entries of the Raft log that follow the index after, once a majority of the voters has confirmed
// them. It serves GET /v1/snapshot/log.
func (c *Core) ReadLog(ctx context.Context, after uint64) (*logfile.Confirmed, error) {
	return c.raftLog.Read(ctx, after)
}
