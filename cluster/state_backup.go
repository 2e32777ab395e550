package cluster

import "context"

// StateSaver is a Replica that gives backups without history.
type StateSaver interface {
	// BackupState is Replica.Backup without the sealed segments and the records of level 1. A node at
	// level 1 or of an older version answers BadRequest.
	BackupState(ctx context.Context, minIndex uint64, send func(BackupPart) error) error
}
