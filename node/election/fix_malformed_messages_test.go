package election

import (
	"strings"
	"testing"
	"time"

	"dems/cluster"

	"github.com/hashicorp/raft"
)

// TestCheck passes requests to check. All of them follow entry 7, so their entries must be numbered from 8.
func TestCheck(t *testing.T) {
	good := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RestoreEntry, Backup: cluster.BackupID{Index: 1}})
	configuration := raft.EncodeConfiguration(FirstConfiguration([]cluster.NodeID{"n1", "n2"}))
	entry := func(index uint64, kind raft.LogType, data []byte) *raft.Log {
		return &raft.Log{Index: index, Term: 1, Type: kind, Data: data}
	}
	for _, c := range []struct {
		want    string // a part of the error, or "" if the request is valid
		entries []*raft.Log
	}{
		{"", nil},
		{"", []*raft.Log{entry(8, raft.LogCommand, good), entry(9, raft.LogConfiguration, configuration), entry(10, raft.LogNoop, nil), entry(11, raft.LogBarrier, nil)}},
		{"entry 9: ", []*raft.Log{entry(8, raft.LogCommand, good), entry(9, raft.LogCommand, []byte("nonsense"))}},
		{"wrong checksum", []*raft.Log{entry(8, raft.LogCommand, append(good[:len(good):len(good)], 0))}},
		{"configuration", []*raft.Log{entry(8, raft.LogConfiguration, []byte("nonsense"))}},
		{"configuration", []*raft.Log{entry(8, raft.LogConfiguration, nil)}},
		// 2^47 ms is more than 4,000 years.
		{"time out of range", []*raft.Log{{Index: 8, Type: raft.LogConfiguration, Data: configuration, AppendedAt: time.UnixMilli(1 << 47)}}},
		{"unknown type", []*raft.Log{entry(8, raft.LogAddPeerDeprecated, nil)}},
		{"out of order", []*raft.Log{entry(9, raft.LogNoop, nil)}},
		{"out of order", []*raft.Log{entry(8, raft.LogNoop, nil), entry(8, raft.LogNoop, nil)}},
		{"out of order", []*raft.Log{nil}},
	} {
		err := check(&raft.AppendEntriesRequest{PrevLogEntry: 7, Entries: c.entries})
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: %v, want %q", c.entries, err, c.want)
		}
	}
	if err := check(&raft.InstallSnapshotRequest{Configuration: configuration}); err != nil {
		t.Error(err)
	}
	if err := check(&raft.InstallSnapshotRequest{Configuration: []byte("nonsense")}); err == nil {
		t.Error("a snapshot with a malformed configuration is taken")
	}
}
