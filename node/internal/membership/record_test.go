package membership

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/node/storage"
)

func topologyOf(id byte, index uint64, nodes ...cluster.NodeID) cluster.Topology {
	topology := cluster.Topology{Cluster: cluster.ID{id}, Index: index}
	for _, node := range nodes {
		topology.Sites = append(topology.Sites, cluster.Site{Node: node, Phase: cluster.Joined, Address: string(node) + ":7000"})
	}
	return topology
}

func TestRecordRefusesAFolderThatWouldServeAlone(t *testing.T) {
	record := Record{Path: filepath.Join(t.TempDir(), "members.json"), Self: "n1"}
	record.Keep(new(topologyOf(1, 20, "n1", "n2", "n3")))

	for name, c := range map[string]struct {
		stored    cluster.Topology
		isRefused bool
	}{
		"from before the others joined": {topologyOf(1, 10, "n1"), true},
		"of a former cluster":           {topologyOf(2, 30, "n1"), true},
		"the others have left since":    {topologyOf(1, 30, "n1"), false},
		"older, but it needs a peer":    {topologyOf(1, 15, "n1", "n2"), false},
	} {
		folder := &storage.Folder{Topology: c.stored, Extent: storage.Extent{Last: 40}}
		if err := record.Load(folder, nil); (err != nil) != c.isRefused {
			t.Errorf("%s: %v", name, err)
		}
	}

	peers := map[cluster.NodeID]string{"n1": "own:7000"}
	if err := record.Load(&storage.Folder{}, peers); err != nil || len(peers) != 3 || peers["n1"] != "own:7000" {
		t.Errorf("an empty folder has the peers %v, %v", peers, err)
	}
}

func TestRecordKeepsTheMembersThatWereGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		record := Record{Path: filepath.Join(t.TempDir(), "members.json"), Self: "n1"}
		expect := func(topology cluster.Topology, want ...string) {
			t.Helper()
			record.Keep(&topology)
			if got := record.former(); !slices.Equal(got.Addresses, want) {
				t.Errorf("after %v: %+v, want %v", topology.Sites, got, want)
			}
		}

		expect(topologyOf(1, 20, "n1", "n2", "n3", "n4"))
		expect(topologyOf(1, 30, "n1", "n2", "n3")) // n4 was removed properly, so it is no former member
		expect(cluster.Topology{}, "n2:7000", "n3:7000")
		expect(topologyOf(2, 40, "n1"), "n2:7000", "n3:7000")
		expect(topologyOf(3, 40, "n1"), "n2:7000", "n3:7000")
		expect(topologyOf(3, 50, "n1", "n2"), "n3:7000")
		time.Sleep(formerLifetime)
		expect(topologyOf(3, 50, "n1", "n2"))
	})
}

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
