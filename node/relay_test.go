package node_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/test/testcluster"
	"dems/transport"
)

// TestEntriesAreRelayed proposes entries to every node. Only the leader can append them itself.
func TestEntriesAreRelayed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		for number, id := range c.IDs() {
			opened := uint64(100 + number) // any session number that is not in use
			var reply cluster.BatchReply
			c.Eventually("a session is opened over "+string(id), func(ctx context.Context) (err error) {
				reply, err = c.Replica(id).Propose(ctx, testcluster.Registration("fe1", opened))
				return err
			})
			if reply.Vote.Node != id || reply.Vote.Session != opened || reply.Vote.Batch != 0 || reply.Vote.Index == 0 {
				t.Errorf("the session opened over %s: %+v", id, reply.Vote)
			}
		}
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 2)))
		entry := batch(2, book("MTL", 1), book("MTL", 2), book("MTL", 3)) // the third customer finds no seat
		first := c.Propose(entry)
		var index uint64
		for _, id := range c.IDs() { // the batch is applied already, and each node answers with its own results
			reply, err := c.Replica(id).Propose(t.Context(), entry)
			if err != nil || reply.Vote.Node != id || reply.Vote.Index <= index || !bytes.Equal(reply.Results, first.Results) {
				t.Errorf("%s: %+v after index %d, %v", id, reply, index, err)
			}
			index = reply.Vote.Index
		}
		c.WaitEqual()
		if result := read(t, c, "n1", index, availability()); len(result.Events) != 1 || result.Events[0].Booked != 2 {
			t.Errorf("%+v", result.Events)
		}
	})
}

// TestRefusedRelays proposes entries that a front end may not propose, and a batch while no node
// leads.
func TestRefusedRelays(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 100)))
		c.WaitEqual() // a node that has not applied the session yet would answer NotApplied without a leader

		verdict := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.VerdictEntry, Verdict: cluster.Verdict{By: "n1", Node: "n2", Time: time.UnixMilli(1)}})
		for _, id := range c.IDs() {
			for name, entry := range map[string][]byte{
				"nonsense": []byte("nonsense"), "a verdict": verdict, "another front end": testcluster.Registration("fe2", 9),
				"half an entry": batch(2, book("MTL", 1))[:20],
			} {
				if _, err := c.Replica(id).Propose(t.Context(), entry); kind(t, err) != cluster.BadRequest {
					t.Errorf("%s over %s: %v", name, id, err)
				}
			}
		}
		c.Propose(batch(2, book("MTL", 2))) // so that all earlier entries are applied
		if known, err := registry(t.Context(), c, c.WaitLeader()); err != nil || len(known.FrontEnds) != 1 {
			t.Errorf("%+v, %v", known.FrontEnds, err)
		}

		leader := c.WaitLeader()
		followers := others(c, leader)
		c.KillNode(leader)
		c.KillNode(followers[0])
		survivor := followers[1]
		c.Eventually("no node leads", func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
			defer cancel()
			_, err := c.Replica(survivor).Propose(ctx, batch(3, book("MTL", 2)))
			switch kind(t, err) {
			case cluster.NotLeader:
				return nil
			case cluster.NotApplied, cluster.UnknownOutcome: // the node still follows the old leader, or leads for a moment
				return err
			}
			t.Fatal(err)
			return nil
		})
	})
}

// TestRelayWhileLeadersChange proposes batches over followers while leaders are killed. A batch
// that is proposed until it is answered has its effect once.
func TestRelayWhileLeadersChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 1000)))
		number := 1
		for round := range 3 {
			leader := c.WaitLeader()
			followers := others(c, leader)
			var group sync.WaitGroup
			first := number + 1
			for range cluster.MaxStoredBatches {
				number++
				entry, follower := batch(number, book("MTL", number)), followers[number%2]
				group.Go(func() { _, _ = c.Replica(follower).Propose(t.Context(), entry) })
			}
			c.KillNode(leader)
			group.Wait()
			for ; first <= number; first++ {
				entry := batch(first, book("MTL", first))
				c.Eventually(fmt.Sprintf("batch %d over %s", first, followers[round%2]), func(ctx context.Context) error {
					reply, err := c.Replica(followers[round%2]).Propose(ctx, entry)
					if err == nil && outcome(t, reply).Outcome != dems.Booked {
						t.Fatalf("batch %d: %+v", first, outcome(t, reply))
					}
					return err
				})
			}
			c.StartNode(leader)
			c.WaitReady(leader)
		}
		c.WaitEqual()
		wantBooked := uint32(number - 1) // each batch books one seat, except the first, which adds the event
		if result := read(t, c, "n2", 0, availability()); len(result.Events) != 1 || result.Events[0].Booked != wantBooked {
			t.Errorf("%+v, want %d bookings", result.Events, wantBooked)
		}
	})
}

// TestRelayByMuteOrStoppedNode shows that a batch is not applied if it is sent to a muted or stopped node.
func TestRelayByMuteOrStoppedNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := startDrill(t)
		inject(t, c, follower, cluster.Fault{Kind: cluster.Mute})
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		if _, err := c.Replica(follower).Propose(ctx, batch(2, book("MTL", 1))); err == nil || !strings.Contains(err.Error(), context.DeadlineExceeded.Error()) {
			t.Errorf("a mute node answers: %v", err)
		}
		inject(t, c, follower, cluster.Fault{}) // clears the fault
		c.StopNode(follower)
		if _, err := c.Replica(follower).Propose(t.Context(), batch(2, book("MTL", 1))); err == nil {
			t.Error("a node that has ended answers")
		}
		index := c.Propose(batch(3, book("MTL", 2))).Vote.Index
		if result := read(t, c, leader, index, availability()); result.Events[0].Booked != 1 {
			t.Errorf("%+v", result.Events)
		}
	})
}

// TestNonmembersCannotRelay sends the leader a batch as a voter and as a node that is no member.
func TestNonmembersCannotRelay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		c.OpenSession(session)
		voter := others(c, c.WaitLeader())[0]
		c.StopNode(voter) // the test impersonates it below
		entry := batch(1, addEvent("MTL", 2))
		wantErrors := map[string]string{"n4": "may not propose", string(voter): ""}
		for name, want := range wantErrors {
			endpoint := c.Endpoint(transport.RoleNode, name)
			c.Eventually(name+" relays a batch", func(ctx context.Context) error {
				_, err := endpoint.Replica(c.Address(c.WaitLeader())).Propose(ctx, entry)
				if want != "" && err == nil {
					t.Fatalf("a batch that %s relays is applied", name)
				}
				if want != "" && kind(t, err) == cluster.BadRequest && strings.Contains(err.Error(), want) {
					return nil
				}
				return err
			})
			if err := endpoint.Close(); err != nil {
				t.Error(err)
			}
		}
	})
}
