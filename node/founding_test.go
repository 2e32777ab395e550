package node_test

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/node/election"
	"dems/node/storage"
	"dems/test/testcluster"
	"dems/transport"
)

const (
	// startupTime is enough for nodes that have just started to elect a leader, or to log that they are waiting.
	startupTime = 3 * time.Second
	// manyRetries is how long a test gives waiting nodes to bootstrap wrongly. They ask their peers about once a second.
	manyRetries = 20 * time.Second
)

// startFounded starts nodes that crashed right after they had written the first configuration.
func startFounded(t *testing.T, c *testcluster.Cluster, ids ...cluster.NodeID) {
	t.Helper()
	configuration := election.FirstConfiguration(c.IDs())
	for _, id := range ids {
		folder, err := storage.Open(t.Context(), storage.Config{
			Dir: c.Dir(id), ID: id, Cities: dems.DefaultCities(), Logger: slog.New(slog.DiscardHandler),
			Fail: func(err error) { t.Error(err) },
		})
		if err != nil {
			t.Fatal(err)
		}

		if folder.Newest == nil { // there is no snapshot, so it was not restored from a backup
			err = election.Bootstrap(folder.Log, folder.Snapshots, configuration)
		} else {
			err = folder.StartFromBackup(configuration)
		}
		if err := errors.Join(err, folder.Close()); err != nil {
			t.Fatal(err)
		}
		c.StartNode(id)
	}
}

// foundingLog keeps the lines that a cluster logs.
type foundingLog struct {
	mu    sync.Mutex
	lines []string
}

func (l *foundingLog) handler(string) slog.Handler {
	return slog.NewTextHandler(lineFunc(func(line string) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.lines = append(l.lines, line)
	}), nil)
}

// expect checks that one line contains all of parts.
func (l *foundingLog) expect(t *testing.T, parts ...string) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, line := range l.lines {
		if !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) }) {
			return
		}
	}
	t.Errorf("no line has %q", parts)
}

func expectUnfounded(t *testing.T, c *testcluster.Cluster, ids ...cluster.NodeID) {
	t.Helper()
	for _, id := range ids {
		if status := c.Status(id); !status.Fresh || status.Ready || status.Term != 0 {
			t.Fatalf("%s has founded a cluster: %+v", id, status)
		}
	}
}

// expectStillBooked checks that customer 1 has a booking, by booking again in the batch with that number.
func expectStillBooked(t *testing.T, c *testcluster.Cluster, number int) {
	t.Helper()
	if result := outcome(t, c.Propose(batch(number, book("MTL", 1)))); result.Code != dems.AlreadyBooked {
		t.Errorf("the booking is gone: %+v", result)
	}
}

// TestEmptyMajorityFoundsNothing starts two nodes without their data directories, and later the third with its data.
// They must not bootstrap a new cluster. Once the directories are back, the cluster continues.
func TestEmptyMajorityFoundsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log foundingLog
		c := testcluster.Start(t, testcluster.Config{Logger: log.handler})
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 10), book("MTL", 1)))
		c.WaitEqual()
		for _, id := range c.IDs() {
			c.KillNode(id)
		}

		for _, id := range others(c, "n1") {
			if err := os.Rename(c.Dir(id), c.Dir(id)+".away"); err != nil {
				t.Fatal(err)
			}
			c.StartNode(id)
		}
		time.Sleep(startupTime)
		log.expect(t, "on=n2", "waiting for peers", "peer=n1", "udp=n1:7000", "does not respond")

		c.StartNode("n1")
		time.Sleep(manyRetries)
		expectUnfounded(t, c, "n2", "n3")
		log.expect(t, "on=n3", "peer=n1", "holds data", "demsd recover")

		c.StopNode("n2")
		if err := errors.Join(os.RemoveAll(c.Dir("n2")), os.Rename(c.Dir("n2")+".away", c.Dir("n2"))); err != nil {
			t.Fatal(err)
		}
		c.StartNode("n2")
		expectStillBooked(t, c, 2)
		expectRefusal(t, c, "n3", "has been a member before") // its directory is still empty
	})
}

// TestMorePeersFoundNothing restarts a cluster of one node with three peers, beside two new nodes.
func TestMorePeersFoundNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		alone := testcluster.Start(t, testcluster.Config{Nodes: 1})
		alone.OpenSession(session)
		alone.Propose(batch(1, addEvent("MTL", 10), book("MTL", 1)))
		alone.StopNode("n1")

		var log foundingLog
		c := testcluster.New(t, testcluster.Config{Logger: log.handler})
		if err := os.Rename(alone.Dir("n1"), c.Dir("n1")); err != nil {
			t.Fatal(err)
		}
		c.StartNode("n2")
		c.StartNode("n3")
		time.Sleep(startupTime)
		c.StartNode("n1")
		time.Sleep(manyRetries)

		expectUnfounded(t, c, "n2", "n3")
		log.expect(t, "on=n2", "peer=n1", "demsctl cluster add n2 n2:7000")
		log.expect(t, "on=n1", "--peers does not change the nodes")

		c.StopNode("n1")
		if err := os.Rename(c.Dir("n1"), alone.Dir("n1")); err != nil {
			t.Fatal(err)
		}
		alone.StartNode("n1")
		expectStillBooked(t, alone, 2)
	})
}

// TestInterruptedFounding lets any number of nodes write the first configuration before a crash. Front ends must wait
// until the remaining nodes have started, even if the first ones have a leader.
func TestInterruptedFounding(t *testing.T) {
	t.Parallel()
	for early := 1; early < 5; early++ {
		t.Run(fmt.Sprint(early), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := testcluster.New(t, testcluster.Config{Nodes: 5})
				startFounded(t, c, c.IDs()[:early]...)
				time.Sleep(startupTime)
				if early >= 3 { // a majority, which elects a leader
					// The error lists the nodes that still have to register, of which n5 is the last.
					_, err := c.Replica(c.WaitLeader()).Propose(t.Context(), testcluster.Registration("fe1", session))
					if cluster.KindOf(err) != cluster.NotApplied || !strings.Contains(err.Error(), "n5] to register") {
						t.Errorf("a front end before the last founder: %v", err)
					}
				}

				for _, id := range c.IDs()[:early] {
					c.KillNode(id)
				}
				startAll(c)
				index := c.OpenSession(session).Vote.Index
				if known := registryAt(t, c, "n1", index); len(known.Nodes) != 5 {
					t.Errorf("a session is open with %+v", known.Nodes)
				}
			})
		})
	}
}

// TestClusterThatServedWithoutAFounder starts with a log from version 0.1.0, of a cluster whose third node never
// started. The cluster raises itself and keeps serving. It then has an ID, so that node joins through a replacement.
func TestClusterThatServedWithoutAFounder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Config{})
		startFounded(t, c, "n1", "n2")
		// Going to Raft directly bypasses the wait for all initial nodes, which that version didn't have.
		if err := c.Node(c.WaitLeader()).Raft().Apply(testcluster.Registration("fe1", session), 0).Error(); err != nil {
			t.Fatal(err)
		}
		c.Propose(batch(1, addEvent("MTL", 10), book("MTL", 1)))

		if err := c.StartNode("n3").Err(); !errors.Is(err, node.ErrLostData) {
			t.Fatal(err)
		}
		_ = c.DropNode("n3") // its error was checked
		c.Eventually("n3 is replaced", requestReplacement(c, "n3"))
		c.StartNode("n3")
		time.Sleep(15 * time.Second) // enough for the replacement
		waitRegistered(c, "n3")
		c.KillNode("n1") // a majority now needs n3
		expectStillBooked(t, c, 2)
	})
}

// TestUsedRestoredFolderIsNotFresh asks a node of a restored cluster for its status before its Raft has started. If it
// claimed to be fresh, nodes that were restored again would take that as consent to bootstrap.
func TestUsedRestoredFolderIsNotFresh(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, last, _, data := startUsedCluster(t)
		c := newRestoredCluster(t, data, testcluster.Config{})
		startAll(c)
		expectAllBookings(t, c, last)
		c.WaitEqual()
		c.KillNode("n1")

		config := c.NodeConfig("n1")
		config.Endpoint = c.Endpoint(transport.RoleNode, "n1")
		defer config.Endpoint.Close()
		opened, err := node.Open(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		defer opened.Close()

		if status, err := opened.Status(t.Context()); err != nil || status.Fresh {
			t.Errorf("%+v, %v", status, err)
		}
	})
}
