package node_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/node"
	"dems/test/testcluster"
)

// never is an interval longer than any test.
const never = time.Hour

// votesOf reads the votes of the nodes in ids until all have voted on one index, and the last votes of two of them have
// different states. It returns that index.
func votesOf(t *testing.T, c *testcluster.Cluster, ids ...cluster.NodeID) uint64 {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	var mu sync.Mutex
	var group sync.WaitGroup
	votes := make(map[uint64]map[cluster.NodeID]cluster.Digest)
	found := uint64(0)
	for _, id := range ids {
		group.Go(func() {
			_ = c.Replica(id).Votes(ctx, session, func(got []cluster.Vote) error {
				mu.Lock()
				defer mu.Unlock()
				for _, vote := range got {
					if votes[vote.Index] == nil {
						votes[vote.Index] = make(map[cluster.NodeID]cluster.Digest)
					}
					votes[vote.Index][vote.Node] = vote.State
					states := make(map[cluster.Digest]bool)
					for _, state := range votes[vote.Index] {
						states[state] = true
					}
					if len(votes[vote.Index]) == len(ids) && len(states) > 1 {
						found = vote.Index
						cancel()
					}
				}
				return nil
			})
		})
	}
	group.Wait()
	return found
}

// TestAuditFindsDamageWithoutClients corrupts a node's memory and then proposes nothing, so only the audit can find it.
func TestAuditFindsDamageWithoutClients(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) { config.AuditInterval = 20 * time.Millisecond }})
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 100)))
		c.WaitEqual()
		damaged := others(c, c.WaitLeader())[0]
		c.Node(damaged).Damage()
		if index := votesOf(t, c, c.IDs()...); index == 0 {
			t.Error("no node votes for another state")
		}
	})
}

// TestDamagedLeaderIsReplaced damages the leader, and waits until it is back as the next
// incarnation.
func TestDamagedLeaderIsReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) { config.AuditInterval = 20 * time.Millisecond }})
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 100)))
		damaged := c.WaitLeader()
		c.Node(damaged).Damage()
		waitBack(t, c, damaged, 2)
		c.WaitEqual()
	})
}

// TestConfirm asks the voters to confirm a state that all of them had, one that none had, and one at an index that none
// knows.
func TestConfirm(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) { config.AuditInterval = never }})
		c.OpenSession(session)
		reply := c.Propose(batch(1, addEvent("MTL", 100)))
		c.WaitEqual()
		const long, short = 20 * time.Second, 300 * time.Millisecond // for when the voters can decide, and when not
		asking := c.Node("n1")
		index, wrong := reply.Vote.Index, cluster.Digest{1, 2, 3}
		right, err := asking.StateAt(t.Context(), index)
		if err != nil || reply.Vote.State != right {
			t.Fatalf("%v %v, voted %v", right, err, reply.Vote.State)
		}
		for _, id := range c.IDs() {
			if got, err := c.Replica(id).StateAt(t.Context(), index); err != nil || got != right {
				t.Errorf("%s: %v %v", id, got, err)
			}
		}
		if err := asking.Confirm(t.Context(), long, index, right); err != nil {
			t.Error(err)
		}
		want := fmt.Sprintf("the state at index %d has digest %s, but 2 of 3 voters had %s", index, wrong, right)
		if err := asking.Confirm(t.Context(), long, index, wrong); err == nil || err.Error() != want {
			t.Errorf("%v, want %s", err, want)
		}
		if err := asking.Confirm(t.Context(), short, index+1000, wrong); err != nil {
			t.Errorf("an index that no voter knows: %v", err)
		}
		if err := asking.ConfirmOwn(t.Context(), short, index+1000, wrong); err == nil || !strings.Contains(err.Error(), "0 of 3 voters confirm it, 2 are needed") {
			t.Errorf("its own state, which no voter knows: %v", err)
		}
		c.KillNode("n2")
		if err := asking.Confirm(t.Context(), short, index, wrong); err != nil {
			t.Errorf("one of three contradicts it, which is no majority: %v", err)
		}
		if err := asking.ConfirmOwn(t.Context(), long, index, right); err != nil {
			t.Errorf("its own state, which two of three have: %v", err)
		}
		if err := asking.ConfirmOwn(t.Context(), short, index, wrong); err == nil {
			t.Error("its own state, which no other voter has, was confirmed")
		}
		if err := asking.Confirm(t.Context(), long, index, right); err != nil {
			t.Error(err)
		}
		asking.Kill()
		if err := asking.Err(); !errors.Is(err, node.ErrKilled) {
			t.Fatal(err)
		}
		if err := asking.Confirm(t.Context(), long, index, wrong); err == nil || !strings.Contains(err.Error(), "stopping") {
			t.Errorf("while it stops: %v", err)
		}
	})
}

// TestWrongNodeTakesNoSnapshot has a node with a wrong state take a snapshot. Its own digest does
// not show that the state is wrong.
func TestWrongNodeTakesNoSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		removal := make(chan struct{}) // delays the removal: any entry shows the peers that the node is wrong
		c := testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) {
			config.AuditInterval, config.EnableFaults = never, true
			config.Failpoint = func(step string) {
				if step == "remove" {
					<-removal
				}
			}
		}})
		t.Cleanup(func() { close(removal) })
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 100)))
		c.WaitEqual()
		wrong := others(c, c.WaitLeader())
		accused := c.Node(wrong[0])
		inject(t, c, wrong[0], cluster.Fault{Kind: cluster.WrongState})
		err := accused.Raft().Snapshot().Error()
		if err == nil || !strings.Contains(err.Error(), "but 2 of 3 voters had") {
			t.Errorf("the wrong node: %v", err)
		}
		if err := c.Node(wrong[1]).Raft().Snapshot().Error(); err != nil {
			t.Errorf("a right node: %v", err)
		}
		if list, err := os.ReadDir(filepath.Join(c.Dir(wrong[0]), "snapshots")); err != nil || len(list) != 0 {
			t.Errorf("%d snapshots are left, %v", len(list), err)
		}
		if got := c.Status(wrong[0]); !got.Ready {
			t.Errorf("it is not ready any more: %+v", got)
		}
	})
}
