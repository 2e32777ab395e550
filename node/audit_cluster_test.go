package node_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/node"
	"dems/quorum"
	"dems/test/testcluster"
)

// never is an interval longer than any test.
const never = time.Hour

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
		waitIncarnation(t, c, damaged, 2)
	})
}

// A conviction normally lapses if the node votes correctly again before it is removed. That must not happen while its
// audits fail. The test blocks the removal, so that there is time for it.
func TestConvictionOfADamagedNodeDoesNotLapse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		removal := make(chan struct{})
		c := testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) {
			config.AuditInterval = time.Second
			config.Failpoint = func(step string) {
				if step == "remove" {
					<-removal
				}
			}
		}})
		t.Cleanup(func() { close(removal) })
		c.OpenSession(session)
		leader := c.WaitLeader()
		damaged := others(c, leader)[0]
		c.Node(damaged).Damage()

		// The damage is in Montreal, so the node's votes on these batches are right.
		number := 0
		statusAfterWrites := func() cluster.MemberStatus {
			for range 8 { // seconds: enough for a conviction, or for one to lapse
				number++
				c.Propose(batch(number, addEvent("TOR", 100)))
				time.Sleep(time.Second)
			}
			roster := quorum.Roster{MemberStatuses: c.Status(leader).MemberStatuses}
			status, _ := roster.Of(damaged)
			return status
		}
		if first, later := statusAfterWrites(), statusAfterWrites(); first.Condition != cluster.Convicted || later != first {
			t.Errorf("its status is %+v, and then %+v; want the same conviction", first, later)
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
		waitIncarnation(t, c, damaged, 2)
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
		// Confirm fails only if a majority contradicts the state. ConfirmOwn also fails if no majority confirms it.
		const long, short = 20 * time.Second, 300 * time.Millisecond // timeouts: the short one is expected to expire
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
		followers := others(c, c.WaitLeader())
		wrong, right := followers[0], followers[1]
		accused := c.Node(wrong)
		inject(t, c, wrong, cluster.Fault{Kind: cluster.WrongState})
		err := accused.Raft().Snapshot().Error()
		if err == nil || !strings.Contains(err.Error(), "but 2 of 3 voters had") {
			t.Errorf("the wrong node: %v", err)
		}
		if err := c.Node(right).Raft().Snapshot().Error(); err != nil {
			t.Errorf("a right node: %v", err)
		}
		if list, err := os.ReadDir(filepath.Join(c.Dir(wrong), "snapshots")); err != nil || len(list) != 0 {
			t.Errorf("%d snapshots are left, %v", len(list), err)
		}
		if got := c.Status(wrong); !got.Ready {
			t.Errorf("it is not ready any more: %+v", got)
		}
	})
}
