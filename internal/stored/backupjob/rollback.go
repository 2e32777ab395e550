package backupjob

import (
	"encoding/json/v2"
	"os"
	"time"

	"dems/cluster"
	"dems/internal/stored/durable"
)

const (
	// savedSuffix names the file that identifies the newest saved entry.
	savedSuffix = ".saved"
	// rollbackSuffix names the file that identifies saved data which the cluster has lost.
	rollbackSuffix = ".rolled-back"
)

// Saved identifies a log entry or a backup that a job has saved.
type Saved struct {
	Cluster cluster.ID     `json:"cluster"`
	Index   uint64         `json:"index"`
	Hash    cluster.Digest `json:"hash,omitzero"` // of the entry; may be zero for a backup
	// At is when the data was written or saved, and never when its loss was noticed. An operator accepts the loss of
	// everything up to some time, and that loss must not stop sales if it is noticed again.
	At time.Time `json:"at"`
}

// Concerns reports whether the loss of s would matter to the cluster that has topology. It doesn't if s is from another
// cluster, such as the one before a restore, or if an operator has accepted the loss.
func (s Saved) Concerns(topology *cluster.Topology) bool {
	return topology.HasID() && s.Cluster == topology.Cluster && !s.IsAccepted(topology)
}

// IsAccepted reports whether an operator has accepted the loss of data that is as old as s.
func (s Saved) IsAccepted(topology *cluster.Topology) bool {
	return !topology.LossAccepted.IsZero() && !s.At.Truncate(time.Millisecond).After(topology.LossAccepted)
}

// Equal reports whether s and other identify the same data.
func (s Saved) Equal(other Saved) bool {
	return s.Cluster == other.Cluster && s.Index == other.Index && s.Hash == other.Hash
}

// Contradicts reports whether hash, that of the cluster's entry at s.Index, is another entry's. A zero hash is unknown.
func (s Saved) Contradicts(hash cluster.Digest) bool {
	var unknown cluster.Digest
	return s.Hash != unknown && hash != unknown && hash != s.Hash
}

// SetSaved records the newest entry in the log archive, or in the backups if there is no archive. Nodes and front ends
// can read neither, and compare the cluster with this record before they start to work.
func SetSaved(stamp string, newest Saved) error {
	if stamp == "" {
		return nil
	}
	return writeSaved(stamp+savedSuffix, newest)
}

// LastSaved returns the value of the last SetSaved. It is zero if there is none, or if the file is damaged.
func LastSaved(stamp string) Saved {
	if stamp == "" {
		return Saved{}
	}
	newest, _ := readSaved(stamp + savedSuffix)
	return newest
}

// NoteRollback records that a majority of the nodes lacks or contradicts lost, which stops sales on this server. If
// lost.Index is 0, the job has no proof, and the record only raises the alarm.
//
// Of several proofs in one cluster, it keeps the newest. The record is durable, because a job sees a rollback only once,
// and then continues with the new history.
func NoteRollback(stamp string, lost Saved) error {
	if stamp == "" {
		return nil
	}
	known, _ := Rollback(stamp)
	if known.Index != 0 && known.Cluster == lost.Cluster && (lost.Index == 0 || !lost.At.After(known.At)) {
		return nil
	}
	return writeSaved(stamp+rollbackSuffix, lost)
}

// Rollback returns the record of a rollback, and reports whether there is one. If the record doesn't say what was lost,
// lost.Index is 0, and lost.At is the time of the file. Such a record is no proof.
func Rollback(stamp string) (lost Saved, found bool) {
	if stamp == "" {
		return Saved{}, false
	}
	return readSaved(stamp + rollbackSuffix)
}

// ClearRollback deletes the record of a rollback if it is about another cluster than current. A restore changes the
// cluster ID, so the operator has then chosen which history to keep.
func ClearRollback(stamp string, current cluster.ID) error {
	if lost, found := Rollback(stamp); !found || current.IsZero() || lost.Cluster == current {
		return nil
	}
	return os.Remove(stamp + rollbackSuffix)
}

func writeSaved(path string, saved Saved) error {
	data, err := json.Marshal(saved)
	if err != nil {
		return err
	}
	return durable.WritePublic(path, data)
}

func readSaved(path string) (saved Saved, exists bool) {
	info, err := os.Stat(path)
	if err != nil {
		return Saved{}, false
	}

	data, _ := os.ReadFile(path)
	if json.Unmarshal(data, &saved) != nil {
		saved = Saved{At: info.ModTime()}
		_ = saved.Cluster.UnmarshalText(data) // version 0.12 stored only the cluster ID
	}
	return saved, true
}
