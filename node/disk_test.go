package node_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"dems/cluster"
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

// TestDiskFullOfCityLog makes every write to one city log of level 1 fail as on a full disk, while n1 replays its log.
func TestDiskFullOfCityLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Config{})
		old := c.OldData(cluster.Level1)
		old.Do(addEvent("MTL", 10))
		old.Write()
		path := filepath.Join(c.Dir("n1"), "logs", "MTL.log")
		if err := errors.Join(os.Remove(path), os.Symlink("/dev/full", path)); err != nil {
			t.Fatal(err)
		}
		for _, id := range c.IDs() {
			c.StartNode(id)
		}
		expectFull(t, c.Node("n1"), "city log")
		_ = c.DropNode("n1") // expectFull has checked its error
		c.OpenSession(session)
		c.Propose(batch(1, book("MTL", 1)))
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		c.StartNode("n1")
		c.WaitReady("n1")
		c.WaitEqual()
	})
}
