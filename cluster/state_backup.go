package cluster

import "context"

// StateSaver is the part of a Replica that can send a backup without the history.
type StateSaver interface {
	// BackupState is like Replica.Backup, but omits the sealed history segments and the city log records from feature
	// level 1. It returns BadRequest if the cluster is at level 1.
	BackupState(ctx context.Context, minIndex uint64, send func(BackupPart) error) error
}
