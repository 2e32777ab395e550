package node_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/test/faultnet"
	"dems/test/testcluster"

	"github.com/hashicorp/raft"
)

// startWithLongTimeouts starts a cluster whose nodes wait minutes for a leader's heartbeats. So only this function and
// suspicions cause elections, one in each term. It elects n1, and returns a Suspicion that accuses it.
//
// A front end sends a Suspicion when the leader seems to be gone. Each node then probes the leader, and returns an
// Opinion. If a majority agrees, one node campaigns without waiting for Raft's timeout.
//
// Call it in virtual time. In real time, a busy machine makes a healthy leader miss a probe.
func startWithLongTimeouts(t *testing.T, nodes int, change func(*node.Config)) (*testcluster.Cluster, cluster.Suspicion) {
	t.Helper()
	c := testcluster.New(t, testcluster.Config{Nodes: nodes, Change: func(config *node.Config) {
		config.HeartbeatTimeout, config.LeaderLease = 5*time.Minute, 5*time.Minute
		if change != nil {
			change(config)
		}
	}})
	// Messages take time, so that the clock advances while a test sends them without a pause.
	c.Network.SetAll(faultnet.Link{Delay: 40 * time.Millisecond})
	t.Cleanup(func() { // a clean shutdown could spend minutes on transferring leadership
		for _, id := range c.IDs() {
			if n := c.Node(id); n != nil {
				n.Kill()
			}
		}
	})
	for _, id := range c.IDs() {
		c.StartNode(id)
	}
	c.Eventually("all nodes are ready to vote", func(context.Context) error {
		for _, id := range c.IDs() {
			if c.Node(id).Raft() == nil {
				return fmt.Errorf("%s is not", id)
			}
		}
		return nil
	})
	if !c.Node("n1").Campaign(t.Context()) {
		t.Fatal("n1 does not campaign")
	}
	for _, id := range c.IDs() {
		c.WaitReady(id)
	}
	s := cluster.Suspicion{Leader: c.WaitLeader(), Term: c.Status("n1").Term}
	for _, id := range others(c, s.Leader) { // a successful probe shows that the follower is connected to the leader
		c.Eventually("the follower disagrees with the suspicion", func(ctx context.Context) error {
			if opinion, err := c.Replica(id).Suspect(ctx, s); err != nil || opinion.Agrees || opinion.Term != s.Term {
				return fmt.Errorf("%s: %+v %v", id, opinion, err)
			}
			return nil
		})
	}
	return c, s
}

// suspect sends a suspicion to nodes, to all at once as front ends do, and returns their opinions.
func suspect(ctx context.Context, c *testcluster.Cluster, s cluster.Suspicion, ids ...cluster.NodeID) map[cluster.NodeID]cluster.Opinion {
	var mu sync.Mutex
	var group sync.WaitGroup
	opinions := make(map[cluster.NodeID]cluster.Opinion)
	for _, id := range ids {
		group.Go(func() {
			opinion, err := c.Replica(id).Suspect(ctx, s)
			if err == nil {
				mu.Lock()
				opinions[id] = opinion
				mu.Unlock()
			}
		})
	}
	group.Wait()
	return opinions
}

// waitNewLeader waits until nodes follow one new leader instead of the suspected one, and returns
// its ID and term.
func waitNewLeader(t *testing.T, c *testcluster.Cluster, s cluster.Suspicion, ids ...cluster.NodeID) (cluster.NodeID, uint64) {
	t.Helper()
	var first cluster.NodeStatus
	c.Eventually("another leader", func(context.Context) error {
		first = c.Status(ids[0])
		for _, id := range ids {
			if status := c.Status(id); status.Leader == "" || status.Leader == s.Leader || status.Leader != first.Leader ||
				status.Term != first.Term {
				return fmt.Errorf("%s follows %q in term %d, %s %q in term %d", id, status.Leader, status.Term, ids[0],
					first.Leader, first.Term)
			}
		}
		return nil
	})
	return first.Leader, first.Term
}

// silence cuts a node off from the whole network, front ends included, as SIGKILL or SIGSTOP does.
func silence(c *testcluster.Cluster, id cluster.NodeID) {
	all := []string{"fe1:7000"}
	for _, other := range others(c, id) {
		all = append(all, c.Address(other))
	}
	c.Network.Partition([]string{c.Address(id)}, all)
}

// TestPreferredCandidateCannotCampaign has the preferred one of two survivors campaign because of its own timer, while
// the other one still trusts the old leader and so withholds its vote. The other one must then campaign itself.
func TestPreferredCandidateCannotCampaign(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const soon = 50 * time.Millisecond
		c, s := startWithLongTimeouts(t, 3, func(config *node.Config) {
			if config.ID == "n2" { // Raft requires a lease that is no longer than the timeout below
				config.LeaderLease = soon
			}
		})
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 10)))
		c.WaitEqual()
		survivors := others(c, s.Leader) // in the order of their IDs, with equal logs
		silence(c, s.Leader)
		first := c.Node(survivors[0]).Raft()
		short := first.ReloadableConfig()
		short.HeartbeatTimeout, short.ElectionTimeout = soon, soon
		if err := first.ReloadConfig(short); err != nil {
			t.Fatal(err)
		}
		waitCandidate(c, survivors[0])
		c.Eventually("another leader", func(ctx context.Context) error { // either of them
			suspect(ctx, c, s, survivors...) // as front ends do, again and again
			if status := c.Status(survivors[1]); status.Term == s.Term || status.Leader == "" {
				return fmt.Errorf("%s follows %q in term %d", survivors[1], status.Leader, status.Term)
			}
			return nil
		})
	})
}

// TestHangingLeaderIsReplaced cuts the leader off. When it is back, it follows the new leader.
func TestHangingLeaderIsReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s := startWithLongTimeouts(t, 3, nil)
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 10)))
		survivors := others(c, s.Leader)
		silence(c, s.Leader)
		began := time.Now()
		opinions := suspect(t.Context(), c, s, survivors...)
		asked := time.Since(began)
		leader, term := waitNewLeader(t, c, s, survivors...)
		t.Logf("opinions after %v, a new leader after %v", asked, time.Since(began))
		if term != s.Term+1 || len(opinions) != 2 {
			t.Errorf("term %d after %d; opinions %+v", term, s.Term, opinions)
		}
		for id, opinion := range opinions {
			// A node that agrees also reports the end of its log, so that the one with the newest log can campaign.
			if opinion.Agrees && (opinion.LastIndex == 0 || opinion.LastTerm != s.Term) {
				t.Errorf("the opinion of %s is %+v", id, opinion)
			}
		}
		reply, err := c.Replica(leader).Propose(t.Context(), batch(2, book("MTL", 1)))
		if err != nil || outcome(t, reply).Outcome != dems.Booked {
			t.Errorf("%+v %v", reply, err)
		}
		c.Network.Heal()
		waitNewLeader(t, c, s, c.IDs()...)
		c.Eventually("suspicion and recovery are recorded", func(context.Context) error {
			var kinds []cluster.IncidentKind
			for _, incident := range incidents(c, s.Leader, leader) {
				if incident.By == string(leader) {
					kinds = append(kinds, incident.Kind)
				}
			}
			if !slices.Equal(kinds, []cluster.IncidentKind{cluster.SuspicionIncident, cluster.RecoveryIncident}) {
				return fmt.Errorf("%s has recorded about %s: %v", leader, s.Leader, kinds)
			}
			return nil
		})
		c.WaitEqual()
		if now := c.Status(leader); now.Leader != leader || now.Term != term {
			t.Errorf("%+v, want leader %s of term %d", now, leader, term)
		}
	})
}

// TestSuspectedLeaderRecovers has a leader that was cut off lead again. Its recovery is recorded
// even if it is the leader that records incidents.
func TestSuspectedLeaderRecovers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s := startWithLongTimeouts(t, 3, nil)
		survivors := others(c, s.Leader)
		silence(c, s.Leader)
		suspect(t.Context(), c, s, survivors...)
		waitNewLeader(t, c, s, survivors...)
		waitIncident(c, s.Leader, survivors[0], cluster.SuspicionIncident)
		c.Network.Heal()
		c.Eventually("it leads again", func(ctx context.Context) error {
			leader := c.WaitLeader()
			if leader == s.Leader {
				return nil
			}
			return fmt.Errorf("%s leads: %v", leader, c.Replica(leader).Transfer(ctx, s.Leader))
		})
		waitIncident(c, s.Leader, survivors[0], cluster.RecoveryIncident)
	})
}

// TestLeaderCutOffFromItsPeers cuts only the links between the leader and its followers. Front ends
// still reach it, but it cannot commit anything.
func TestLeaderCutOffFromItsPeers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s := startWithLongTimeouts(t, 3, nil)
		survivors := others(c, s.Leader)
		isolate(c, s.Leader)
		suspect(t.Context(), c, s, c.IDs()...)
		if _, term := waitNewLeader(t, c, s, survivors...); term != s.Term+1 {
			t.Errorf("term %d after %d", term, s.Term)
		}
		c.Network.Heal()
		waitNewLeader(t, c, s, c.IDs()...)
	})
}

// TestLeaderCutOffFromOnePeer cuts the leader off from one follower. That follower agrees with
// suspicions, but it is no majority, so the leader stays.
func TestLeaderCutOffFromOnePeer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s := startWithLongTimeouts(t, 3, nil)
		survivors := others(c, s.Leader)
		c.Network.SetLink(c.Address(s.Leader), c.Address(survivors[0]), cutLink)
		c.Network.SetLink(c.Address(survivors[0]), c.Address(s.Leader), cutLink)
		c.Eventually("the follower has noticed that it is cut off", func(ctx context.Context) error {
			if opinion, err := c.Replica(survivors[0]).Suspect(ctx, s); err != nil || !opinion.Agrees {
				return fmt.Errorf("%+v %v", opinion, err)
			}
			return nil
		})
		for range 3 {
			opinions := suspect(t.Context(), c, s, survivors...)
			if !opinions[survivors[0]].Agrees || opinions[survivors[1]].Agrees {
				t.Fatalf("%s cannot reach the leader, %s can: %+v", survivors[0], survivors[1], opinions)
			}
		}
		// The leader can still commit, with the other follower.
		c.Propose(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{
			ID: "fe1", Address: "http://fe1", Version: "test", Time: time.UnixMilli(1), Session: session,
		}}))
		if now := c.Status(s.Leader); now.Leader != s.Leader || now.Term != s.Term {
			t.Errorf("%+v, want leader %s of term %d still", now, s.Leader, s.Term)
		}
	})
}

// TestNodeWithNewestLogCampaigns gives one survivor an entry that the other one lacks, and sends
// the suspicion only to that other one. It must not lead, but make the one with the newest log
// campaign.
func TestNodeWithNewestLogCampaigns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s := startWithLongTimeouts(t, 3, nil)
		c.OpenSession(session)
		c.WaitEqual()
		behind, ahead := others(c, s.Leader)[0], others(c, s.Leader)[1]
		c.Network.SetLink(c.Address(s.Leader), c.Address(behind), cutLink)
		c.Network.SetLink(c.Address(behind), c.Address(s.Leader), cutLink)
		reply := c.Propose(batch(1, addEvent("MTL", 10)))
		c.WaitApplied(ahead, reply.Vote.Index)
		if c.Status(behind).Applied >= reply.Vote.Index {
			t.Fatalf("%s has the entry", behind)
		}
		silence(c, s.Leader)
		suspect(t.Context(), c, s, behind)
		if leader, term := waitNewLeader(t, c, s, behind, ahead); leader != ahead || term != s.Term+1 {
			t.Errorf("%s leads in term %d, want %s in %d", leader, term, ahead, s.Term+1)
		}
		c.Network.Heal()
		waitNewLeader(t, c, s, c.IDs()...)
	})
}

// TestRestartedLeaderIsReplaced suspects a leader that was killed and started again at once. It
// answers that it does not lead.
func TestRestartedLeaderIsReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s := startWithLongTimeouts(t, 3, nil)
		c.KillNode(s.Leader)
		c.StartNode(s.Leader)
		began := time.Now()
		c.Eventually("another leader", func(ctx context.Context) error { // as a front end does until then
			suspect(ctx, c, s, c.IDs()...)
			if now := c.Status(others(c, s.Leader)[0]); now.Term == s.Term || now.Leader == "" {
				return fmt.Errorf("%+v", now)
			}
			return nil
		})
		t.Logf("a new leader %v after the restart", time.Since(began))
		if _, term := waitNewLeader(t, c, s, c.IDs()...); term != s.Term+1 {
			t.Errorf("term %d after %d", term, s.Term)
		}
	})
}

// TestFiveNodesWithOneMoreDead loses the leader and another node.
func TestFiveNodesWithOneMoreDead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s := startWithLongTimeouts(t, 5, nil)
		down := others(c, s.Leader)[0]
		survivors := others(c, s.Leader)[1:]
		var rest []string
		for _, id := range survivors {
			rest = append(rest, c.Address(id))
		}
		c.Network.Partition(append(rest, "fe1:7000"), []string{c.Address(s.Leader)}, []string{c.Address(down)})
		began := time.Now()
		suspect(t.Context(), c, s, survivors...)
		leader, term := waitNewLeader(t, c, s, survivors...)
		t.Logf("a new leader after %v", time.Since(began))
		if term != s.Term+1 || leader != survivors[0] { // among equal logs, the lowest ID is preferred
			t.Errorf("%s leads in term %d, want %s in %d", leader, term, survivors[0], s.Term+1)
		}
		c.Network.Heal()
		waitNewLeader(t, c, s, c.IDs()...)
	})
}

// TestManyFrontEndsOneElection has many front ends suspect a dead leader at the same time, and go
// on after it was replaced. Two hundred suspicions cause one election. On a starved machine two
// nodes may count other voters, both campaign, and neither be elected. Then Raft's election timeout
// decides, which here is long enough to cause no other election.
func TestManyFrontEndsOneElection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s := startWithLongTimeouts(t, 5, func(config *node.Config) {
			config.HeartbeatTimeout, config.LeaderLease = 3*time.Second, 3*time.Second
		})
		survivors := others(c, s.Leader)
		silence(c, s.Leader)
		var group sync.WaitGroup
		for range 20 {
			group.Go(func() {
				for range 10 {
					suspect(t.Context(), c, s, survivors...)
				}
			})
		}
		leader, term := waitNewLeader(t, c, s, survivors...)
		group.Wait()
		// A split vote costs a term, so up to three terms are tolerated.
		if now := c.Status(leader); term > s.Term+3 || now.Term != term || now.Leader != leader {
			t.Errorf("%s leads in term %d; %s was elected in term %d after %d", now.Leader, now.Term, leader, term, s.Term)
		}
		t.Logf("elected in term %d after %d", term, s.Term)
		c.Network.Heal()
		waitNewLeader(t, c, s, c.IDs()...)
	})
}

// TestFalseSuspicions suspects a healthy leader, other nodes and other terms while batches are
// proposed. The leader stays.
func TestFalseSuspicions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s := startWithLongTimeouts(t, 3, nil)
		c.OpenSession(session)
		ctx, cancel := context.WithCancel(t.Context())
		var group sync.WaitGroup
		for number := range 4 {
			group.Go(func() {
				for ctx.Err() == nil {
					for _, wrong := range []cluster.Suspicion{
						s, {Leader: s.Leader, Term: s.Term + uint64(number)}, {Leader: c.IDs()[number%3], Term: s.Term}, {Leader: "n9", Term: 1 << 63},
					} {
						suspect(ctx, c, wrong, c.IDs()...)
					}
				}
			})
		}
		for number := 1; number <= 50; number++ {
			c.Propose(batch(number, addEvent("MTL", uint32(number))))
		}
		cancel()
		group.Wait()
		for _, id := range c.IDs() {
			if now := c.Status(id); now.Leader != s.Leader || now.Term != s.Term {
				t.Errorf("%s follows %s in term %d, want %s in %d", id, now.Leader, now.Term, s.Leader, s.Term)
			}
		}
		for _, wrong := range []cluster.Suspicion{{Leader: s.Leader, Term: s.Term + 1}, {Leader: s.Leader, Term: s.Term - 1}, {Leader: "n9", Term: s.Term}} {
			for id, opinion := range suspect(t.Context(), c, wrong, others(c, s.Leader)...) {
				if opinion.Agrees {
					t.Errorf("%s agrees with %+v", id, wrong)
				}
			}
		}
	})
}

// TestLeaderWithHangingDiskIsReplaced has a write of the leader hang. No front end suspects the
// leader, and Raft would go on sending heartbeats, so it has to stop leading by itself. The entry
// that it was writing must not be lost or applied twice.
func TestLeaderWithHangingDiskIsReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s := startWithLongTimeouts(t, 3, func(config *node.Config) { config.StallTimeout = 500 * time.Millisecond })
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 10)))
		hanging, release := context.WithCancel(t.Context())
		defer release()
		if err := c.Node(s.Leader).HangDisk(hanging.Done()); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		var proposing sync.WaitGroup
		proposing.Go(func() { _, _ = c.Node(s.Leader).Propose(t.Context(), batch(2, book("MTL", 1))) })
		leader, term := waitNewLeader(t, c, s, others(c, s.Leader)...)
		t.Logf("a new leader %v after the disk began to hang, of which %v are StallTimeout", time.Since(began), 500*time.Millisecond)
		if term != s.Term+1 {
			t.Errorf("term %d after %d", term, s.Term)
		}
		if c.Node(s.Leader).Raft().State() != raft.Leader {
			t.Error("the old leader has stepped down: its disk does not hang as it should")
		}
		if _, err := c.Node(s.Leader).Status(t.Context()); kind(t, err) != cluster.NotReady {
			t.Errorf("the old leader's status: %v", err)
		}
		if _, err := c.Replica(s.Leader).Propose(t.Context(), batch(2, book("MTL", 1))); kind(t, err) != cluster.NotApplied {
			t.Errorf("a proposal to the old leader: %v", err)
		}
		reply, err := c.Replica(leader).Propose(t.Context(), batch(2, book("MTL", 1)))
		if err != nil || outcome(t, reply).Outcome != dems.Booked {
			t.Errorf("%+v %v", reply, err)
		}
		release()
		proposing.Wait()
		waitNewLeader(t, c, s, c.IDs()...)
		c.WaitEqual()
		if result := read(t, c, s.Leader, reply.Vote.Index, availability()); len(result.Events) != 1 || result.Events[0].Booked != 1 {
			t.Errorf("%+v, want one booking", result)
		}
	})
}

var cutLink = faultnet.Link{Cut: true}
