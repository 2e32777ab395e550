package storage

import (
	"dems/cluster"

	"github.com/hashicorp/raft"
)

// loggedRaise describes the first entry in the log that raises the feature level. That entry also gives the cluster its
// ID. It may be uncommitted. The zero value means that there is no such entry.
type loggedRaise struct {
	index   uint64
	cluster cluster.ID
}

// raiseIn describes entry if it raises the feature level, and returns the zero value otherwise.
func raiseIn(entry *raft.Log) loggedRaise {
	if entry.Type != raft.LogCommand || !cluster.IsChange(entry.Data) {
		return loggedRaise{}
	}

	decoded, err := cluster.DecodeEntry(entry.Data)
	if err != nil || decoded.Change.Kind != cluster.Raise {
		return loggedRaise{}
	}
	return loggedRaise{entry.Index, decoded.Change.Cluster}
}

// LoggedCluster returns the cluster ID in the first log entry that raises the feature level, or the zero ID. A node
// that has stored this entry, but hasn't applied it yet, presents the ID to its peers to show that it belongs to their
// cluster.
func (l *Log) LoggedCluster() cluster.ID {
	if raise := l.raise.Load(); raise != nil {
		return raise.cluster
	}
	return cluster.ID{}
}

// noteRaise remembers raise, unless it is the zero value or an earlier one is already known.
func (l *Log) noteRaise(raise loggedRaise) {
	if raise.index != 0 {
		l.raise.CompareAndSwap(nil, new(raise))
	}
}

// forgetRaise forgets the raise if it is among the entries from first to last, which are being deleted.
func (l *Log) forgetRaise(first, last uint64) {
	if raise := l.raise.Load(); raise != nil && first <= raise.index && raise.index <= last {
		l.raise.CompareAndSwap(raise, nil)
	}
}
