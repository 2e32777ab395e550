package node_test

import (
	"context"
	"testing"
	"testing/synctest"

	"dems"
	"dems/cluster"
	"dems/test/testcluster"
	"dems/transport"
)

// TestFrontEndsCannotUseEachOthersSessions has a second front end use the first one's session over
// every node. The first one's clients would get answers to the second one's requests.
func TestFrontEndsCannotUseEachOthersSessions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 10)))
		c.WaitEqual()
		endpoint := c.Endpoint(transport.RoleFrontEnd, "fe2")
		defer endpoint.Close()
		for _, id := range c.IDs() {
			other := endpoint.Peer(id)
			noVotes := func([]cluster.Vote) error { return nil }
			propose := func(entry []byte) error {
				_, err := other.Propose(t.Context(), entry)
				return err
			}
			_, resultsErr := other.Results(t.Context(), session, 1)
			for what, err := range map[string]error{
				"the next batch":     propose(batch(2, book("MTL", 7))),
				"an old batch":       propose(batch(1, book("MTL", 7))),
				"the session itself": propose(testcluster.Registration("fe2", session)),
				"results":            resultsErr,
				"votes":              other.Votes(t.Context(), session, noVotes),
				"votes of all":       other.Votes(t.Context(), 0, noVotes), // session 0 means all sessions, and is only for nodes
			} {
				if kind(t, err) != cluster.BadRequest {
					t.Errorf("%s over %s: %v", what, id, err)
				}
			}
		}
		reply := c.Propose(batch(2, book("MTL", 1)))
		results, err := cluster.DecodeResults(reply.Results)
		if customer, _ := dems.ParseUserID("MTLC0001"); err != nil || len(results) != 1 || results[0].Customer != customer {
			t.Errorf("the first front end gets %+v, %v", results, err)
		}
		for _, known := range registryAt(t, c, "n1", reply.Vote.Index).FrontEnds {
			if known.Session != 0 {
				t.Errorf("the registry shows the session of %s", known.ID)
			}
		}
	})
}

// TestFrontEndsSeeOnlyTheirOwnVotes has a front end read votes while another one proposes batches.
func TestFrontEndsSeeOnlyTheirOwnVotes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		c.OpenSession(session)
		endpoint := c.Endpoint(transport.RoleFrontEnd, "fe2")
		defer endpoint.Close()
		other := endpoint.Peer(c.WaitLeader())
		const second = session + 1
		if _, err := other.Propose(t.Context(), testcluster.Registration("fe2", second)); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		proposed := false
		err := other.Votes(ctx, second, func(votes []cluster.Vote) error {
			for _, vote := range votes {
				if vote.Session != second && vote.Session != 0 { // 0 is for entries that belong to no session
					t.Errorf("it sees %+v", vote)
				}
				if vote.Session == second && vote.Batch == 1 {
					cancel()
				}
			}
			if !proposed { // from now on, the stream delivers new votes
				proposed = true
				c.Propose(batch(1, addEvent("MTL", 10)))
				c.Propose(batch(2, book("MTL", 1)))
				// The vote on this batch comes after those on the other two, and ends the test.
				go func() {
					_, _ = other.Propose(ctx, cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{
						Session: second, Number: 1, Commands: []dems.Command{book("MTL", 2)},
					}}))
				}()
			}
			return nil
		})
		if ctx.Err() == nil {
			t.Errorf("the stream has ended before the front end's own vote: %v", err)
		}
	})
}
