package cluster

import "fmt"

// BackupID identifies a backup by the state that it holds. A cluster that was restored from a backup remembers that
// backup's ID. A cluster that started empty has the zero BackupID.
type BackupID struct {
	Index  uint64 `json:"index"` // the last log entry that the state includes
	Digest Digest `json:"digest"`
}

// String returns a description of the backup for use in messages.
func (o BackupID) String() string {
	if o == (BackupID{}) {
		return "no backup"
	}
	return fmt.Sprintf("the backup of index %d with digest %s", o.Index, o.Digest)
}

// BackupPart is one message in the stream with which a node sends a backup. The first message has only ID, and all
// later ones have only Data.
type BackupPart struct {
	ID   BackupID
	Data []byte
}
