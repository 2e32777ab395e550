package membership

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/internal/stored/memberfile"
	"dems/node/storage"
)

// These are cluster IDs. A restore from a backup creates a cluster with a new one.
const cluster1, cluster2, cluster3 = 1, 2, 3

// topologyOf returns the topology that the cluster id has had since the log entry at index.
func topologyOf(id byte, index uint64, nodes ...cluster.NodeID) cluster.Topology {
	topology := cluster.Topology{Cluster: cluster.ID{id}, Index: index}
	for _, node := range nodes {
		topology.Sites = append(topology.Sites, cluster.Site{Node: node, Phase: cluster.Joined, Address: string(node) + ":7000"})
	}
	return topology
}

// The Record lists the members outside the data directory. If an outdated directory says that the node is the only
// member, the node would sell seats independently of the others, so it must not start.
func TestRecordRefusesAFolderThatWouldServeAlone(t *testing.T) {
	record := Record{Path: filepath.Join(t.TempDir(), "members.json"), Self: "n1"}
	record.Keep(new(topologyOf(cluster1, 20, "n1", "n2", "n3")))

	for name, c := range map[string]struct {
		stored    cluster.Topology
		isRefused bool
	}{
		"from before the others joined": {stored: topologyOf(cluster1, 10, "n1"), isRefused: true},
		"of a former cluster":           {stored: topologyOf(cluster2, 30, "n1"), isRefused: true},
		"the others have left since":    {stored: topologyOf(cluster1, 30, "n1"), isRefused: false},
		"older, but it needs a peer":    {stored: topologyOf(cluster1, 15, "n1", "n2"), isRefused: false},
	} {
		folder := &storage.Folder{Topology: c.stored, Extent: storage.Extent{Last: 40}} // any log that isn't empty
		if err := record.Load(folder, nil); (err != nil) != c.isRefused {
			t.Errorf("%s: %v", name, err)
		}
	}

	// A node with an empty directory learns its peers from the record, but keeps its configured address.
	peers := map[cluster.NodeID]string{"n1": "own:7000"}
	if err := record.Load(&storage.Folder{}, peers); err != nil || len(peers) != 3 || peers["n1"] != "own:7000" {
		t.Errorf("an empty folder has the peers %v, %v", peers, err)
	}
}

// Members that a restore has left behind may still be running as a second cluster. The record keeps their addresses
// until they join again, or formerLifetime has passed.
func TestRecordKeepsTheMembersThatWereGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		record := Record{Path: filepath.Join(t.TempDir(), "members.json"), Self: "n1"}
		expectFormer := func(topology cluster.Topology, want ...string) {
			t.Helper()
			record.Keep(&topology)
			if got := record.former(); !slices.Equal(got.Addresses, want) {
				t.Errorf("after %v: %+v, want %v", topology.Sites, got, want)
			}
		}

		expectFormer(topologyOf(cluster1, 20, "n1", "n2", "n3", "n4"))
		expectFormer(topologyOf(cluster1, 30, "n1", "n2", "n3")) // n4 was removed properly, so it is no former member
		expectFormer(cluster.Topology{}, "n2:7000", "n3:7000")   // just restored, and without a topology yet
		expectFormer(topologyOf(cluster2, 40, "n1"), "n2:7000", "n3:7000")
		expectFormer(topologyOf(cluster3, 40, "n1"), "n2:7000", "n3:7000")
		expectFormer(topologyOf(cluster3, 50, "n1", "n2"), "n3:7000")
		time.Sleep(formerLifetime)
		expectFormer(topologyOf(cluster3, 50, "n1", "n2"))
	})
}

// Even a damaged record, or another node's, shows that this server has been in a cluster. An empty data directory then
// means that data is lost.
func TestAnyRecordForbidsFounding(t *testing.T) {
	record := Record{Path: filepath.Join(t.TempDir(), "members.json"), Self: "n1"}
	if err := errors.Join(record.Load(&storage.Folder{}, nil), record.checkNew()); err != nil {
		t.Fatalf("without a record: %v", err)
	}

	for _, content := range []string{"", "null", `{"node":"n1","clu`, `{"node":"n1"}`, `{"node":"n2"}`} {
		if err := errors.Join(os.WriteFile(record.Path, []byte(content), 0o600), record.Load(&storage.Folder{}, nil)); err != nil {
			t.Fatal(err)
		}
		if err := record.checkNew(); !errors.Is(err, ErrLostData) {
			t.Errorf("%q: %v", content, err)
		}
	}
}

func TestRecordThatCannotBeWrittenIsAProblemUntilItCan(t *testing.T) {
	obstacle := filepath.Join(t.TempDir(), "members") // a file in place of the directory stops root, too
	if err := os.WriteFile(obstacle, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	record := Record{Path: filepath.Join(obstacle, "members.json"), Self: "n1", Logger: slog.New(slog.DiscardHandler)}
	record.Keep(new(topologyOf(cluster1, 20, "n1")))
	if problems := record.Problems(); len(problems) != 1 || problems[0].Code != cluster.CannotRestart {
		t.Errorf("the problems are %v, want cannot_restart", problems)
	}

	if err := os.Remove(obstacle); err != nil {
		t.Fatal(err)
	}
	if problems, stored := record.Problems(), memberfile.Read(record.Path); len(problems) > 0 || stored.Index != 20 {
		t.Errorf("after the repair, the problems are %v and the file has %+v, want none and the topology", problems, stored)
	}
}
