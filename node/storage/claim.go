package storage

import (
	"dems/cluster"

	"github.com/hashicorp/raft"
)

// loggedRaise is the first raise in a log, which may be uncommitted. The zero value is none.
type loggedRaise struct {
	index   uint64
	cluster cluster.ID
}

// raiseIn returns the raise that an entry holds, or none.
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

// LoggedCluster returns the ID that the cluster gets by the first raise in the log, or the zero ID.
// With it, a node that has stored the raise but not applied it shows that it belongs to the cluster.
func (l *Log) LoggedCluster() cluster.ID {
	if raise := l.raise.Load(); raise != nil {
		return raise.cluster
	}
	return cluster.ID{}
}

func (l *Log) noteRaise(raise loggedRaise) {
	if raise.index != 0 {
		l.raise.CompareAndSwap(nil, new(raise))
	}
}

// forgetRaise forgets a raise among entries that are deleted.
func (l *Log) forgetRaise(first, last uint64) {
	if raise := l.raise.Load(); raise != nil && first <= raise.index && raise.index <= last {
		l.raise.CompareAndSwap(raise, nil)
	}
}
