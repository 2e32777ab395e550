package transport

import (
	"context"

	"dems/cluster"
	"dems/internal/peer/replica"
)

var backupRPC = streaming("backup", (*cluster.Codec).Uint, backupPartFields, replica.Server.Backup).withToken()

// Backup implements cluster.Replica. It has no timeout of its own: a node that dies is noticed by
// Config.IdleTimeout. A nil error means that the node has sent all that it wanted to send.
func (r *Replica) Backup(ctx context.Context, minIndex uint64, send func(cluster.BackupPart) error) error {
	return r.receiveBackup(ctx, backupRPC, minIndex, send)
}

var backupStateRPC = streaming("backup-state", (*cluster.Codec).Uint, backupPartFields,
	replica.Server.BackupState).withToken()

// BackupState implements cluster.StateSaver, as Backup does.
func (r *Replica) BackupState(ctx context.Context, minIndex uint64, send func(cluster.BackupPart) error) error {
	return r.receiveBackup(ctx, backupStateRPC, minIndex, send)
}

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
