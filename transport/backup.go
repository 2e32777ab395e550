package transport

import (
	"context"

	"dems/cluster"
)

var backupRPC = streaming("backup", (*cluster.Codec).Uint, backupPartFields, Handler.Backup).withToken()

// Backup implements cluster.Replica. It has no timeout of its own; if the node dies, the call fails after
// Config.IdleTimeout. A nil error means only that the node ended the stream normally, so the caller must still verify
// the backup.
func (r *Replica) Backup(ctx context.Context, minIndex uint64, send func(cluster.BackupPart) error) error {
	return r.receiveBackup(ctx, backupRPC, minIndex, send)
}

var backupStateRPC = streaming("backup-state", (*cluster.Codec).Uint, backupPartFields,
	Handler.BackupState).withToken()

// BackupState implements cluster.StateSaver. Its timeout and errors are like those of Backup.
func (r *Replica) BackupState(ctx context.Context, minIndex uint64, send func(cluster.BackupPart) error) error {
	return r.receiveBackup(ctx, backupStateRPC, minIndex, send)
}

// receiveBackup calls rpc and passes each part to send. It checks that the first part has only an ID, and that all
// later parts have only data.
func (r *Replica) receiveBackup(ctx context.Context, rpc *procedure[uint64, cluster.BackupPart], minIndex uint64,
	send func(cluster.BackupPart) error) error {
	begun := false
	err := rpc.call(ctx, r, minIndex, func(part cluster.BackupPart) error {
		named, full := part.ID.Index > 0, len(part.Data) > 0
		if named == begun || full != begun {
			return malformedReply("a piece of a backup that is not in its place")
		}
		begun = true
		return send(part)
	})
	if err == nil && !begun {
		return malformedReply("nothing of a backup")
	}
	return err
}
