package node_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"testing/synctest"

	"dems/cluster"
	"dems/node"
	"dems/test/testcluster"
)

// startWithFaults starts a cluster whose nodes accept injected faults, and creates a session and an event.
func startWithFaults(t *testing.T, nodes int) *testcluster.Cluster {
	c := testcluster.Start(t, testcluster.Config{Nodes: nodes, Change: func(config *node.Config) { config.EnableFaults = true }})
	c.OpenSession(session)
	c.Propose(batch(1, addEvent("MTL", 1000)))
	return c
}

// inject injects a fault into a node. On a starved machine connections break, so it may take
// several attempts.
func inject(t *testing.T, c *testcluster.Cluster, id cluster.NodeID, fault cluster.Fault) {
	t.Helper()
	c.Eventually(fmt.Sprintf("%s accepts %+v", id, fault), func(ctx context.Context) error {
		err := c.Replica(id).Inject(ctx, fault)
		if err != nil && kind(t, err) != cluster.NotApplied {
			t.Fatal(err)
		}
		return err
	})
}

// memberStatus returns the status of the node of, as the node at reports it.
func memberStatus(ctx context.Context, c *testcluster.Cluster, of, at cluster.NodeID) (cluster.MemberStatus, error) {
	status, err := c.Replica(at).Status(ctx)
	if err != nil {
		return cluster.MemberStatus{}, err
	}
	for _, s := range status.MemberStatuses {
		if s.Node == of {
			return s, nil
		}
	}
	return cluster.MemberStatus{}, fmt.Errorf("%s does not know %s", at, of)
}

// waitIncarnation waits until the given incarnation of the node id is a voter.
func waitIncarnation(t *testing.T, c *testcluster.Cluster, id cluster.NodeID, incarnation uint64) {
	t.Helper()
	c.Eventually(fmt.Sprintf("%s is back as incarnation %d", id, incarnation), func(ctx context.Context) error {
		for _, at := range c.IDs() {
			s, err := memberStatus(ctx, c, id, at)
			if err != nil {
				return err
			}
			if s.Condition != cluster.Correct || s.Incarnation != incarnation {
				return fmt.Errorf("%s reports %+v", at, s)
			}
		}
		return nil
	})
}

// incidents returns the incidents about the node of, in order, as the node at knows them.
func incidents(c *testcluster.Cluster, of, at cluster.NodeID) []cluster.Incident {
	var all []cluster.Incident
	c.Eventually(fmt.Sprintf("%s answers with incidents", at), func(ctx context.Context) error {
		reply, err := c.Replica(at).Query(ctx, cluster.QueryBatch{Queries: []cluster.Query{{Kind: cluster.IncidentsQuery}}})
		if err != nil {
			return err
		}
		all, err = cluster.DecodeIncidents(reply.Answers[0].Result)
		return err
	})
	var about []cluster.Incident
	for _, incident := range all {
		if incident.Node == of {
			about = append(about, incident)
		}
	}
	return about
}

// waitIncident waits until the node at knows an incident of the given kind about the node of.
func waitIncident(c *testcluster.Cluster, of, at cluster.NodeID, kind cluster.IncidentKind) {
	c.Eventually(fmt.Sprintf("%s has recorded %s of %s", at, kind, of), func(context.Context) error {
		found := incidents(c, of, at)
		if !slices.ContainsFunc(found, func(i cluster.Incident) bool { return i.Kind == kind }) {
			return fmt.Errorf("%+v", found)
		}
		return nil
	})
}

// TestWrongStateIsReplaced alters the state of one node, a follower or the leader, without a front
// end.
func TestWrongStateIsReplaced(t *testing.T) {
	for _, who := range []string{"follower", "leader"} {
		t.Run(who, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := startWithFaults(t, 3)
				leader := c.WaitLeader()
				accused := leader
				if who == "follower" {
					accused = others(c, leader)[0]
				}
				inject(t, c, accused, cluster.Fault{Kind: cluster.WrongState})
				c.Propose(batch(2, book("MTL", 1)))
				waitIncarnation(t, c, accused, 2)
				c.Propose(batch(3, book("MTL", 2)))
				c.WaitEqual()
				kinds := ""
				for _, incident := range incidents(c, accused, others(c, accused)[0]) {
					if incident.Kind != cluster.LeaderChangeIncident {
						kinds += incident.Kind.String() + " "
					}
				}
				if want := "verdict verdict conviction removal readdition "; kinds != want { // one verdict from each of the other nodes
					t.Errorf("incidents %q, want %q", kinds, want)
				}
			})
		})
	}
}

// TestWrongResultsAreReplaced has a node vote for wrong results. Two wrong votes in a row do not
// convict it, and three do.
func TestWrongResultsAreReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startWithFaults(t, 3)
		accused := others(c, c.WaitLeader())[0]
		inject(t, c, accused, cluster.Fault{Kind: cluster.WrongResults, Requests: 2})
		number := 1
		propose := func(times int) {
			for range times {
				number++
				c.Propose(batch(number, book("MTL", int(number))))
			}
		}
		propose(6)    // two wrong results, and then four right ones
		c.WaitEqual() // the next fault is for the next batches
		if s, err := memberStatus(t.Context(), c, accused, accused); err != nil || s.Condition != cluster.Correct || s.Incarnation != 1 {
			t.Fatalf("after two wrong results: %+v, %v", s, err)
		}
		inject(t, c, accused, cluster.Fault{Kind: cluster.WrongResults, Requests: 3})
		propose(3)
		waitIncarnation(t, c, accused, 2)
		c.WaitEqual()
		found := incidents(c, accused, accused) // two verdicts, conviction, removal, readdition
		if len(found) != 5 || found[0].Kind != cluster.VerdictIncident || !found[4].Time.After(found[2].Time) {
			t.Errorf("%+v", found)
		}
	})
}

// TestReplaceByHand has an operator replace a follower and then the leader.
func TestReplaceByHand(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startWithFaults(t, 3)
		first := c.WaitLeader()
		for _, id := range []cluster.NodeID{others(c, first)[0], first} {
			c.Eventually("the leader accepts it", requestReplacement(c, id))
			waitIncarnation(t, c, id, 2)
		}
		c.Propose(batch(2, book("MTL", 1)))
		c.WaitEqual()

		// The console recognises a manual replacement by this text (isByOperator in operator/story.js).
		isByOperator := func(incident cluster.Incident) bool {
			return incident.Kind == cluster.ConvictionIncident && incident.Detail == "asked for by an operator"
		}
		if found := incidents(c, first, first); !slices.ContainsFunc(found, isByOperator) {
			t.Errorf("got %+v, want a conviction by an operator", found)
		}

		// A node that doesn't exist cannot be replaced.
		waitRefused(t, c, func(ctx context.Context, leader cluster.NodeID) error { return c.Replica(leader).Replace(ctx, "n9") })
	})
}

// TestNoReplacementWhileAnotherIsDown checks that an operator's request is rejected until the third node is back.
func TestNoReplacementWhileAnotherIsDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startWithFaults(t, 3)
		followers := others(c, c.WaitLeader())
		c.KillNode(followers[0])
		waitRefused(t, c, func(ctx context.Context, leader cluster.NodeID) error {
			return c.Replica(leader).Replace(ctx, followers[1])
		})
		c.StartNode(followers[0])
		c.WaitReady(followers[0])
		c.Eventually("the leader accepts it", requestReplacement(c, followers[1]))
		waitIncarnation(t, c, followers[1], 2)
		c.WaitEqual()
	})
}

// TestQuarantine has every incarnation of a node be wrong.
func TestQuarantine(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startWithFaults(t, 3)
		accused := others(c, c.WaitLeader())[0]
		number := 1
		for incarnation := uint64(1); incarnation <= cluster.MaxReplacementsPerHour+1; incarnation++ {
			inject(t, c, accused, cluster.Fault{Kind: cluster.WrongState})
			number++
			c.Propose(batch(number, book("MTL", int(number))))
			if incarnation <= cluster.MaxReplacementsPerHour {
				waitIncarnation(t, c, accused, incarnation+1)
			}
		}
		peer := others(c, accused)[0]
		waitCondition := func(want cluster.Condition) {
			t.Helper()
			c.Eventually("it is "+want.String(), func(ctx context.Context) error {
				s, err := memberStatus(ctx, c, accused, peer)
				if err == nil && s.Condition != want {
					err = fmt.Errorf("%+v", s)
				}
				return err
			})
		}
		waitCondition(cluster.Quarantined)
		c.Eventually("an operator lets it in", requestReplacement(c, accused))
		waitIncarnation(t, c, accused, cluster.MaxReplacementsPerHour+2) // the incarnation after the quarantined one
		c.WaitEqual()
	})
}

// TestLostFolderIsReplacedByHand deletes a node's data. The node comes back only after an operator
// has asked for its replacement.
func TestLostFolderIsReplacedByHand(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startWithFaults(t, 3)
		lost := others(c, c.WaitLeader())[0]
		waitRegistered(c, lost)
		c.KillNode(lost)
		if err := os.RemoveAll(c.Dir(lost)); err != nil {
			t.Fatal(err)
		}
		member := c.StartNode(lost)
		if err := member.Err(); err == nil {
			t.Fatal("it came back without its data")
		}
		_ = c.DropNode(lost)
		c.Eventually("the leader accepts it", requestReplacement(c, lost))
		c.StartNode(lost)
		waitIncarnation(t, c, lost, 2)
		c.Propose(batch(2, book("MTL", 1)))
		c.WaitEqual()
	})
}

// TestOldFolderIsRefused starts a convicted node from the data that it had before.
func TestOldFolderIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startWithFaults(t, 3)
		accused := others(c, c.WaitLeader())[0]
		c.KillNode(accused)
		old := t.TempDir()
		if err := os.CopyFS(old, os.DirFS(c.Dir(accused))); err != nil {
			t.Fatal(err)
		}
		c.StartNode(accused)
		c.WaitReady(accused)
		inject(t, c, accused, cluster.Fault{Kind: cluster.WrongState})
		c.Propose(batch(2, book("MTL", 1)))
		waitIncarnation(t, c, accused, 2)
		c.KillNode(accused)
		if err := os.RemoveAll(c.Dir(accused)); err != nil {
			t.Fatal(err)
		}
		if err := os.CopyFS(c.Dir(accused), os.DirFS(old)); err != nil {
			t.Fatal(err)
		}
		c.StartNode(accused)
		c.Propose(batch(3, book("MTL", 2)))
		// The cluster talks only to incarnation 2, so this one must neither become ready nor follow a leader.
		if status := c.Status(accused); status.Incarnation != 1 || status.Ready || status.Applied > 0 && status.Leader != "" {
			t.Fatalf("the old incarnation: %+v", status)
		}
		if _, err := c.Node(accused).Query(t.Context(), cluster.QueryBatch{}); kind(t, err) != cluster.NotReady {
			t.Fatal(err)
		}
		c.Eventually("an operator has it replaced", requestReplacement(c, accused))
		waitIncarnation(t, c, accused, 3)
		c.WaitEqual()
	})
}

// requestReplacement returns a check for Eventually that asks the leader to replace the node id, until the leader
// accepts. It does not ask again if an earlier request was accepted, but its response was late.
func requestReplacement(c *testcluster.Cluster, id cluster.NodeID) func(ctx context.Context) error {
	var before uint64 // the node's incarnation at the first attempt
	return func(ctx context.Context) error {
		leader := c.WaitLeader()
		now, err := memberStatus(ctx, c, id, leader)
		if err != nil {
			return err
		}
		if before == 0 {
			before = now.Incarnation
		}
		if now.ByHand || now.Incarnation != before {
			return nil
		}
		return c.Replica(leader).Replace(ctx, id)
	}
}

// waitRegistered waits until the registry has a node.
func waitRegistered(c *testcluster.Cluster, id cluster.NodeID) {
	c.Eventually(fmt.Sprintf("%s is registered", id), func(ctx context.Context) error {
		known, err := registry(ctx, c, others(c, id)[0])
		if err == nil && !slices.ContainsFunc(known.Nodes, func(r cluster.Registration) bool { return r.ID == string(id) }) {
			err = errors.New("not yet")
		}
		return err
	})
}

// TestIncidents kills a follower, starts it again under another leader, and hands leadership over.
// All of that is recorded.
func TestIncidents(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startWithFaults(t, 3)
		leader := c.WaitLeader()
		follower := others(c, leader)[0]
		waitIncident(c, leader, leader, cluster.LeaderChangeIncident)
		c.KillNode(follower)
		waitIncident(c, follower, leader, cluster.SuspicionIncident)
		c.Eventually("another one leads", func(ctx context.Context) error { // and has not suspected it
			now := c.WaitLeader()
			if now == leader {
				return c.Replica(leader).Transfer(ctx, others(c, leader)[1])
			}
			return nil
		})
		c.StartNode(follower)
		waitIncident(c, follower, leader, cluster.RecoveryIncident)
		c.WaitReady(follower)
		c.Eventually("leadership is handed over", func(ctx context.Context) error { return c.Replica(c.WaitLeader()).Transfer(ctx, follower) })
		waitIncident(c, follower, leader, cluster.LeaderChangeIncident)
	})
}

// waitSettled waits until all nodes are registered, after which they propose nothing on their own. A test that injects
// two faults needs that, because an entry in between would reveal the first fault alone.
func waitSettled(c *testcluster.Cluster) {
	c.Eventually("all nodes are registered", func(ctx context.Context) error {
		known, err := registry(ctx, c, c.WaitLeader())
		if err == nil && len(known.Nodes) < len(c.IDs()) {
			err = fmt.Errorf("%+v", known.Nodes)
		}
		return err
	})
	c.WaitEqual()
}

// TestTwoWrongOfThree makes two nodes wrong in different ways, so that neither can be convicted. An operator makes the
// correct node the leader, and replaces one of the others. The remaining one is then convicted.
func TestTwoWrongOfThree(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startWithFaults(t, 3) // without bookings: both might lose the same one, agree, and convict the right node
		waitSettled(c)
		right := c.WaitLeader()
		wrong := others(c, right)
		for _, id := range wrong {
			inject(t, c, id, cluster.Fault{Kind: cluster.WrongState})
		}
		c.Propose(batch(2, book("MTL", 900)))
		ask := requestReplacement(c, wrong[0])
		c.Eventually("the right node leads and accepts a replacement", func(ctx context.Context) error {
			if leader := c.WaitLeader(); leader != right {
				return errors.Join(c.Replica(leader).Transfer(ctx, right), errors.New("the replacement is not requested yet"))
			}
			return ask(ctx)
		})
		waitIncarnation(t, c, wrong[0], 2)
		c.Propose(batch(3, book("MTL", 901)))
		waitIncarnation(t, c, wrong[1], 2)
		c.Propose(batch(4, book("MTL", 902)))
		c.WaitEqual()
		if found := incidents(c, right, right); slices.ContainsFunc(found, func(i cluster.Incident) bool { return i.Kind != cluster.LeaderChangeIncident }) {
			t.Errorf("the right one: %+v", found)
		}
	})
}
