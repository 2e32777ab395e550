package node_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"dems/cluster"
	"dems/node"
	"dems/test/testcluster"
)

// expectFull waits until a node has stopped because its disk is full. what is the kind of file that its error must
// mention, or "" for any.
func expectFull(t *testing.T, member *testcluster.Member, what string) {
	t.Helper()
	err := member.Err()
	if err == nil || !strings.Contains(err.Error(), "write "+what) ||
		!strings.Contains(err.Error(), "no space left on device") || !strings.Contains(err.Error(), "free some space and start the node again") {
		t.Fatalf("%v", err)
	}
	if _, err := member.Query(t.Context(), cluster.QueryBatch{}); kind(t, err) != cluster.NotReady {
		t.Errorf("a stopped node answers: %v", err)
	}
}

// TestDiskFullOfCityLog makes every write to one city log of level 1 fail as on a full disk.
func TestDiskFullOfCityLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Config{Change: func(config *node.Config) { config.Level = cluster.Level1 }})
		path := filepath.Join(c.Dir("n1"), "logs", "MTL.log")
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink("/dev/full", path); err != nil {
			t.Fatal(err)
		}
		for _, id := range c.IDs() {
			c.StartNode(id)
		}
		for _, id := range c.IDs() {
			c.WaitReady(id)
		}
		full := c.Node("n1")
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 10)))
		expectFull(t, full, "city log")
		_ = c.DropNode("n1") // expectFull has checked its error
		c.Propose(batch(2, book("MTL", 1)))
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		c.StartNode("n1")
		c.WaitReady("n1")
		c.WaitEqual()
	})
}
