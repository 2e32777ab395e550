package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/node"
	"dems/node/offline"
	"dems/test/testcluster"

	"github.com/hashicorp/raft"
)

// startUsedCluster starts a cluster in which much has happened: bookings in three cities, requests with
// keys, and a node that was replaced. It returns the cluster, the index of the last booking, and a
// backup of at least that index.
func startUsedCluster(t *testing.T) (c *testcluster.Cluster, last uint64, saved cluster.BackupID, data []byte) {
	t.Helper()
	c = testcluster.Start(t, testcluster.Config{})
	c.OpenSession(session)
	for number, city := range []string{"MTL", "TOR", "OTW"} {
		c.Propose(batch(number+1, addEvent(city, 500)))
	}
	keyed := book("TOR", 7777)
	keyed.Key = "first-time"
	c.Propose(batch(4, append(bookings(1, 200), keyed)...)) // customers 200 to 399
	c.WaitEqual()
	c.Eventually("n2 is replaced", requestReplacement(c, "n2"))
	waitIncarnation(t, c, "n2", 2)
	c.WaitEqual()
	last = c.Propose(batch(5, bookings(2, 100)...)).Vote.Index
	saved, data = takeBackup(t, c, "n1", last)
	return c, last, saved, data
}

// newRestoredCluster creates a cluster whose nodes are all restored from the backup in data, without starting them.
func newRestoredCluster(t *testing.T, data []byte, config testcluster.Config) *testcluster.Cluster {
	t.Helper()
	c := testcluster.New(t, config)
	for _, id := range c.IDs() {
		restore(t, data, c.Dir(id))
	}
	return c
}

func restore(t *testing.T, data []byte, dir string) backup.Head {
	t.Helper()
	got, err := offline.Restore(t.Context(), backupFile(t, data), nil, dir)
	if err != nil {
		t.Fatal(err)
	}
	return got.Head
}

// startAll starts all nodes and waits until they can be used.
func startAll(c *testcluster.Cluster) {
	for _, id := range c.IDs() {
		c.StartNode(id)
	}
	for _, id := range c.IDs() {
		c.WaitReady(id)
	}
	c.WaitLeader()
}

// registry returns the registry of a node.
func registry(ctx context.Context, c *testcluster.Cluster, id cluster.NodeID) (cluster.Registry, error) {
	reply, err := c.Replica(id).Query(ctx, cluster.QueryBatch{Queries: []cluster.Query{{Kind: cluster.RegistryQuery}}})
	if err != nil {
		return cluster.Registry{}, err
	}
	return cluster.DecodeRegistry(reply.Answers[0].Result)
}

// TestRestoredClusterGoesOn restores a cluster of three nodes to clusters of one, three and five.
func TestRestoredClusterGoesOn(t *testing.T) {
	t.Parallel()
	var (
		last  uint64
		saved cluster.BackupID
		data  []byte
		logs  [][]byte
	)
	synctest.Test(t, func(t *testing.T) {
		var old *testcluster.Cluster
		old, last, saved, data = startUsedCluster(t)
		for _, named := range dems.DefaultCities() {
			records, err := testcluster.CityLog(t.Context(), old.Replica("n1"), named.City)
			if err != nil {
				t.Fatal(err)
			}
			logs = append(logs, records)
		}
	})
	for _, nodes := range []int{1, 3, 5} {
		t.Run(fmt.Sprintf("nodes=%d", nodes), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := testcluster.New(t, testcluster.Config{Nodes: nodes})
				for _, id := range c.IDs() {
					if got := restore(t, data, c.Dir(id)); got.ID != saved {
						t.Errorf("%s was restored from %+v, not %v", id, got, saved)
					}
				}
				startAll(c)
				for _, id := range c.IDs() {
					digest, err := c.Replica(id).StateAt(t.Context(), saved.Index)
					if status := c.Status(id); err != nil || digest != saved.Digest || status.Backup != saved || status.Incarnation != 1 {
						t.Errorf("%s began with digest %s, %v: %+v", id, digest, err, status)
					}
				}
				expectNewCluster(t, c, nodes)
				expectAllBookings(t, c, last)
				c.WaitEqual()
				for i, named := range dems.DefaultCities() {
					records, err := testcluster.CityLog(t.Context(), c.Replica("n1"), named.City)
					if err != nil || !bytes.HasPrefix(records, logs[i]) {
						t.Errorf("the log of %s has %d bytes, not those %d of the old cluster and more: %v", named.City, len(records), len(logs[i]), err)
					}
				}
			})
		})
	}
}

// expectNewCluster expects that nothing is left of the old cluster's nodes and front ends.
func expectNewCluster(t *testing.T, c *testcluster.Cluster, nodes int) {
	t.Helper()
	c.Eventually("all nodes are registered", func(ctx context.Context) error {
		known, err := registry(ctx, c, "n1")
		if err != nil {
			return err
		}
		if len(known.FrontEnds) > 0 {
			t.Fatalf("front ends of the old cluster: %+v", known.FrontEnds)
		}
		for _, registered := range known.Nodes {
			if registered.Incarnation != 1 || !slices.Contains(c.IDs(), cluster.NodeID(registered.ID)) {
				t.Fatalf("registered: %+v", registered)
			}
		}
		if len(known.Nodes) != nodes {
			return fmt.Errorf("%d nodes", len(known.Nodes))
		}
		return nil
	})
	for _, s := range c.Status("n1").MemberStatuses {
		if s.Incarnation != 1 || s.Condition != cluster.Correct {
			t.Errorf("%+v", s)
		}
	}
	// A front end of the old cluster, which still runs somewhere, has no session any more.
	reply := c.Propose(batch(6, book("MTL", 1)))
	if results, err := cluster.DecodeResults(reply.Results); err != nil || len(results) > 0 {
		t.Errorf("a batch of the old cluster's front end: %+v, %v", results, err)
	}
}

// expectAllBookings checks that a cluster has the bookings and the idempotency key from startUsedCluster, and accepts a
// new booking. last is the index of the old cluster's last batch.
func expectAllBookings(t *testing.T, c *testcluster.Cluster, last uint64) {
	t.Helper()
	c.OpenSession(session)
	again := book("TOR", 7777)
	again.Key = "first-time"
	const bookedCustomer, newCustomer = 399, 5000
	reply := c.Propose(batch(1, again, book("MTL", bookedCustomer), book("MTL", newCustomer)))
	results, err := cluster.DecodeResults(reply.Results)
	if err != nil || len(results) != 3 || !results[0].Replayed || results[0].Outcome != dems.Booked || results[0].Sequence >= last ||
		results[1].Code != dems.AlreadyBooked || results[2].Outcome != dems.Booked {
		t.Errorf("%+v, %v", results, err)
	}
}

// TestRestoredClusterRestartsAndReplaces restarts the nodes of a restored cluster, has them take
// snapshots and compact their logs, and replaces a running node and one without its data.
func TestRestoredClusterRestartsAndReplaces(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, last, saved, data := startUsedCluster(t)
		c := newRestoredCluster(t, data, testcluster.Config{Change: func(config *node.Config) {
			config.SnapshotInterval, config.SnapshotThreshold, config.TrailingLogs = 20*time.Millisecond, 10, 2
		}})
		startAll(c)
		expectAllBookings(t, c, last)
		for _, id := range c.IDs() { // before there is any other snapshot than that of the backup
			c.KillNode(id)
			c.StartNode(id)
			c.WaitReady(id)
		}
		c.Eventually("n3 is replaced", requestReplacement(c, "n3"))
		waitIncarnation(t, c, "n3", 2)
		for number := range 40 {
			c.Propose(batch(2+number, bookings(10+number, 20)...))
		}
		c.WaitEqual()
		c.Eventually("every node has compacted the log that it began with", func(context.Context) error {
			for _, id := range c.IDs() {
				snapshot, err := strconv.ParseUint(c.Node(id).Raft().Stats()["last_snapshot_index"], 10, 64)
				if err != nil || snapshot <= saved.Index+2 { // a restored log begins with two entries
					return fmt.Errorf("%s has a snapshot of %d, %v", id, snapshot, err)
				}
			}
			return nil
		})
		for _, id := range c.IDs() { // all at once, as when power is lost
			c.KillNode(id)
		}
		startAll(c)
		c.Propose(batch(50, book("MTL", 5001)))

		c.KillNode("n1") // its disk is lost, too
		if err := os.RemoveAll(c.Dir("n1")); err != nil {
			t.Fatal(err)
		}
		c.WaitLeader()
		lost := c.StartNode("n1")
		if err := lost.Err(); !errors.Is(err, node.ErrLostData) {
			t.Fatalf("without its data: %v", err)
		}
		c.DropNode("n1")
		c.Eventually("n1 is replaced", requestReplacement(c, "n1"))
		c.StartNode("n1")
		waitIncarnation(t, c, "n1", 2)
		c.Propose(batch(51, book("MTL", 5002)))
		c.WaitEqual()
		for _, id := range c.IDs() {
			if status := c.Status(id); status.Backup != saved {
				t.Errorf("%s belongs to a cluster that was restored from %v", id, status.Backup)
			}
		}
		// The new incarnation must survive a restart, too.
		c.KillNode("n1")
		c.StartNode("n1")
		c.WaitReady("n1")
	})
}

// TestBackupOfARestoredCluster restores what was restored before.
func TestBackupOfARestoredCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, last, first, data := startUsedCluster(t)
		middle := newRestoredCluster(t, data, testcluster.Config{Nodes: 1})
		startAll(middle)
		expectAllBookings(t, middle, last)
		second, data := takeBackup(t, middle, "n1", 0)
		c := newRestoredCluster(t, data, testcluster.Config{})
		startAll(c)
		for _, id := range c.IDs() {
			if status := c.Status(id); status.Backup != second || second == first {
				t.Errorf("%s: %+v, not %v", id, status, second)
			}
		}
		expectNewCluster(t, c, 3)
	})
}

// TestLateNodeOfARestoredCluster starts the third node after the other two have elected a leader.
func TestLateNodeOfARestoredCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, last, _, data := startUsedCluster(t)
		c := newRestoredCluster(t, data, testcluster.Config{})
		startFounded(t, c, "n1", "n2")
		c.WaitReady("n1")
		c.WaitReady("n2")
		c.StartNode("n3")
		c.WaitReady("n3")
		expectAllBookings(t, c, last)
		c.WaitEqual()
		waitRegistered(c, "n3")

		c.StopNode("n3") // if it were restored again, it would forget its Raft votes and entries
		if err := os.RemoveAll(c.Dir("n3")); err != nil {
			t.Fatal(err)
		}
		restore(t, data, c.Dir("n3"))
		c.StartNode("n3")
		expectRefusal(t, c, "n3", "has been a member before")
	})
}

// TestRestoredNodeAloneDoesNotAnswer starts a node of a restored cluster while nobody votes for it.
// It only has the state of the old cluster, and must not answer with that.
func TestRestoredNodeAloneDoesNotAnswer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, _, saved, data := startUsedCluster(t)
		c := newRestoredCluster(t, data, testcluster.Config{})
		startFounded(t, c, "n1")
		waitCandidate(c, "n1")
		// A restored log begins with two entries after the backup's index. The second is the configuration.
		if status := c.Status("n1"); status.Ready || status.Applied != saved.Index || status.Configuration != saved.Index+2 {
			t.Errorf("%+v", status)
		}
		_, err := c.Replica("n1").Query(t.Context(), cluster.QueryBatch{Queries: []cluster.Query{{Kind: cluster.RegistryQuery}}})
		if kind(t, err) != cluster.NotReady {
			t.Errorf("%v", err)
		}
	})
}

// waitCandidate waits until a node campaigns.
func waitCandidate(c *testcluster.Cluster, id cluster.NodeID) {
	c.Eventually(string(id)+" campaigns", func(context.Context) error {
		if r := c.Node(id).Raft(); r == nil || r.State() != raft.Candidate {
			return errors.New("it does not")
		}
		return nil
	})
}

// TestRestoredNodesWaitForEachOther starts two nodes whose peer has begun its log already, and
// waits for their votes.
func TestRestoredNodesWaitForEachOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, last, _, data := startUsedCluster(t)
		c := newRestoredCluster(t, data, testcluster.Config{})
		startFounded(t, c, "n2")
		waitCandidate(c, "n2")
		c.StartNode("n1")
		c.StartNode("n3")
		c.WaitReady("n1")
		c.WaitReady("n2")
		expectAllBookings(t, c, last)
		c.WaitEqual()
	})
}

// TestNodesFromDifferentBackups starts nodes that do not belong to one cluster. They end with an
// error that says why.
func TestNodesFromDifferentBackups(t *testing.T) {
	t.Parallel()
	var data, other []byte
	synctest.Test(t, func(t *testing.T) {
		old, _, saved, first := startUsedCluster(t)
		old.Propose(batch(6, book("MTL", 6000)))
		_, second := takeBackup(t, old, "n3", saved.Index+1)
		data, other = first, second
	})
	const refusal = "must be restored from the same backup, or none"

	t.Run("two restored, one empty", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t, testcluster.Config{})
			restore(t, data, c.Dir("n1"))
			restore(t, data, c.Dir("n2"))
			startFounded(t, c, "n1", "n2")
			c.WaitReady("n1")
			c.StartNode("n3")
			expectRefusal(t, c, "n3", refusal)
			c.WaitReady("n2")
		})
	})
	t.Run("one restored, two empty", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t, testcluster.Config{})
			restore(t, data, c.Dir("n1"))
			c.StartNode("n1")
			c.Eventually("n1 waits", func(ctx context.Context) error { _, err := c.Replica("n1").Status(ctx); return err })
			time.Sleep(10 * time.Millisecond) // the node that asks first refuses and ends; n1 now waits to ask again
			c.StartNode("n2")
			expectRefusal(t, c, "n2", refusal)
			if err := c.DropNode("n1"); err != nil && !strings.Contains(err.Error(), refusal) { // if it has seen n2, it has refused, too
				t.Error(err)
			}
		})
	})
	t.Run("restored later than the others", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t, testcluster.Config{})
			restore(t, data, c.Dir("n1"))
			startFounded(t, c, "n2", "n3")
			c.WaitReady("n2")
			c.WaitReady("n3")
			c.StartNode("n1")
			expectRefusal(t, c, "n1", refusal)
		})
	})
	t.Run("another backup", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t, testcluster.Config{})
			restore(t, data, c.Dir("n1"))
			restore(t, data, c.Dir("n2"))
			restore(t, other, c.Dir("n3"))
			startFounded(t, c, "n1", "n2")
			c.WaitReady("n1")
			c.WaitReady("n2")
			c.StartNode("n3")
			expectRefusal(t, c, "n3", refusal)
		})
	})
	t.Run("members of both", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			testMembersOfDifferentClusters(t, data, other, "belong to another cluster")
		})
	})
}

// expectRefusal waits until a node has ended with an error.
func expectRefusal(t *testing.T, c *testcluster.Cluster, id cluster.NodeID, want string) {
	t.Helper()
	select {
	case <-c.Node(id).Done():
	case <-time.After(20 * time.Second):
		t.Fatalf("%s goes on", id)
	}
	if err := c.DropNode(id); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%s: %v, want an error with %q", id, err, want)
	}
}

// testMembersOfDifferentClusters gives a node the data directory of a member of another cluster. That directory's log
// has entries with the same indexes and term as the logs of the node's peers.
func testMembersOfDifferentClusters(t *testing.T, data, other []byte, refusal string) {
	strangers := newRestoredCluster(t, other, testcluster.Config{})
	startAll(strangers)
	strangers.OpenSession(session)
	for number := range 30 { // makes their log the longer one
		strangers.Propose(batch(number+1, book("MTL", 7000+number)))
	}
	strangers.WaitEqual()
	c := newRestoredCluster(t, data, testcluster.Config{})
	startAll(c)
	c.OpenSession(session)
	c.Propose(batch(1, book("MTL", 8000)))
	for _, id := range strangers.IDs() {
		strangers.StopNode(id)
	}
	c.StopNode("n3")
	own := filepath.Join(t.TempDir(), "own")
	if err := errors.Join(os.Rename(c.Dir("n3"), own), os.CopyFS(c.Dir("n3"), os.DirFS(strangers.Dir("n3")))); err != nil {
		t.Fatal(err)
	}
	c.StartNode("n3")
	expectRefusal(t, c, "n3", refusal)
	c.Propose(batch(2, book("MTL", 8001)))
	if err := errors.Join(os.RemoveAll(c.Dir("n3")), os.Rename(own, c.Dir("n3"))); err != nil {
		t.Fatal(err)
	}
	c.StartNode("n3")
	c.WaitReady("n3")
	c.WaitEqual()
}

// TestRestoreRefusesDamage gives Restore damaged backups, and one for other cities. Nothing is
// written.
func TestRestoreRefusesDamage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, _, _, data := startUsedCluster(t)
		dir := filepath.Join(t.TempDir(), "n1")
		refuse := func(what string, at int, damaged []byte) {
			t.Helper()
			if _, err := offline.Restore(t.Context(), bytes.NewReader(damaged), nil, dir); !errors.Is(err, backup.ErrDamaged) {
				t.Fatalf("%s at byte %d of %d: %v", what, at, len(data), err)
			}
			if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
				t.Fatalf("%s at byte %d: the folder was made", what, at)
			}
		}
		for at := 0; at < len(data); at += 1 + len(data)/30 { // about 30 places; the tests of package backup try every bit
			damaged := slices.Clone(data)
			damaged[at] ^= 1 << (at % 8)
			refuse("flipped", at, damaged)
			refuse("cut", at, data[:at])
		}
		refuse("cut", len(data)-1, data[:len(data)-1])
		refuse("longer", len(data), append(slices.Clone(data), 0))
		fewer := dems.DefaultCities()[:2]
		if _, err := offline.Restore(t.Context(), backupFile(t, data), fewer, dir); err == nil || !strings.Contains(err.Error(), "a restore cannot change the cities") {
			t.Errorf("for other cities: %v", err)
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := offline.Restore(ended, backupFile(t, data), nil, dir); !errors.Is(err, context.Canceled) {
			t.Errorf("interrupted: %v", err)
		}
		if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
			t.Error("the folder was made")
		}
	})
}

// changingBackup is a backup whose content changes when it is read for the second time. Restore reads a backup once to
// verify it, and again to write the directory.
type changingBackup struct {
	*bytes.Reader
	second []byte
	begun  bool
}

func (c *changingBackup) Seek(offset int64, whence int) (int64, error) {
	if c.begun {
		c.Reset(c.second)
	}
	c.begun = true
	return c.Reader.Seek(offset, whence)
}

// TestBackupThatChangesWhileItIsRestored expects an error, and an empty directory.
func TestBackupThatChangesWhileItIsRestored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _, saved, data := startUsedCluster(t)
		c.Propose(batch(6, book("MTL", 6000)))
		_, other := takeBackup(t, c, "n1", saved.Index+1)
		damaged := slices.Clone(data)
		damaged[len(damaged)-100] ^= 1 // near the end, when most of the directory has been written
		for name, second := range map[string][]byte{"another": other, "damaged": damaged, "cut": data[:len(data)/2]} {
			dir := t.TempDir()
			if _, err := offline.Restore(t.Context(), &changingBackup{Reader: bytes.NewReader(data), second: second}, nil, dir); !errors.Is(err, backup.ErrDamaged) {
				t.Errorf("%s: %v", name, err)
			}
			if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
				t.Errorf("%s: left %v, %v", name, left, err)
			}
		}
	})
}
