package node_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
	"dems/test/testcluster"
	"dems/transport"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// startDrill is startWithFaults for three nodes. It also returns the leader and a follower.
func startDrill(t *testing.T) (c *testcluster.Cluster, leader, follower cluster.NodeID) {
	t.Helper()
	c = startWithFaults(t, 3)
	leader = c.WaitLeader()
	return c, leader, others(c, leader)[0]
}

// listener reads a node's votes, over one stream after the other as front ends do, and keeps them
// by batch.
type listener struct {
	mu    sync.Mutex
	votes map[uint64]cluster.Vote
}

// listen starts a listener that ends with the test.
func listen(t *testing.T, replica *transport.Replica) *listener {
	l := &listener{votes: make(map[uint64]cluster.Vote)}
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	group.Go(func() {
		for ctx.Err() == nil {
			_ = replica.Votes(ctx, session, func(votes []cluster.Vote) error {
				l.mu.Lock()
				defer l.mu.Unlock()
				for _, vote := range votes {
					if vote.Session == session {
						l.votes[vote.Batch] = vote
					}
				}
				return nil
			})
			wait.For(ctx, time.Millisecond) // or calls that fail at once would stop the virtual clock
		}
	})
	t.Cleanup(func() {
		cancel()
		group.Wait()
	})
	return l
}

func (l *listener) vote(number uint64) (cluster.Vote, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	vote, found := l.votes[number]
	return vote, found
}

// wait waits for the vote on a batch.
func (l *listener) wait(c *testcluster.Cluster, number uint64) (vote cluster.Vote) {
	c.Eventually(fmt.Sprintf("a vote on batch %d", number), func(context.Context) error {
		found := false
		if vote, found = l.vote(number); !found {
			return errors.New("not yet")
		}
		return nil
	})
	return vote
}

// everyCall returns all calls that an injected fault can block.
func everyCall(replica cluster.Replica) map[string]func(context.Context) error {
	return map[string]func(context.Context) error{
		"Propose": func(ctx context.Context) error { _, err := replica.Propose(ctx, batch(9, book("MTL", 9))); return err },
		"Query": func(ctx context.Context) error {
			_, err := replica.Query(ctx, cluster.QueryBatch{Queries: []cluster.Query{{Kind: cluster.RegistryQuery}}})
			return err
		},
		"Votes": func(ctx context.Context) error {
			return replica.Votes(ctx, session, func([]cluster.Vote) error { return nil })
		},
		"Results":   func(ctx context.Context) error { _, err := replica.Results(ctx, session, 1); return err },
		"Status":    func(ctx context.Context) error { _, err := replica.Status(ctx); return err },
		"ReadIndex": func(ctx context.Context) error { _, err := replica.ReadIndex(ctx); return err },
		"CityLog": func(ctx context.Context) error {
			_, err := replica.CityLog(ctx, dems.City{'M', 'T', 'L'}, 0, 1)
			return err
		},
		"Transfer": func(ctx context.Context) error { return replica.Transfer(ctx, "") },
		"Report": func(ctx context.Context) error {
			return replica.Report(ctx, cluster.Report{Kind: cluster.WrongAnswerReport, Node: "n1", Incarnation: 1})
		},
		"Suspect": func(ctx context.Context) error {
			_, err := replica.Suspect(ctx, cluster.Suspicion{Leader: "n1", Term: 1})
			return err
		},
		"StateAt": func(ctx context.Context) error { _, err := replica.StateAt(ctx, 1); return err },
		"Replace": func(ctx context.Context) error { return replica.Replace(ctx, "n1") },
	}
}

func TestMuteNodeStillVotesAndApplies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _, mute := startDrill(t)
		heard := listen(t, c.Replica(mute))
		heard.wait(c, 1)
		inject(t, c, mute, cluster.Fault{Kind: cluster.Mute})
		reply := c.Propose(batch(2, book("MTL", 1)))
		c.WaitApplied(mute, reply.Vote.Index) // this asks the node in-process, which the fault doesn't affect
		const timeout = 200 * time.Millisecond
		var group sync.WaitGroup
		for name, call := range everyCall(c.Replica(mute)) {
			group.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				// The deadline may pass at either end first.
				if err := call(ctx); err == nil || !strings.Contains(err.Error(), context.DeadlineExceeded.Error()) {
					t.Errorf("%s was answered: %v", name, err)
				}
			})
		}
		group.Wait()
		if vote, found := heard.vote(2); found {
			t.Errorf("a vote on the open stream: %+v", vote)
		}
		inject(t, c, mute, cluster.Fault{}) // the empty fault clears all faults
		if vote := heard.wait(c, 2); vote.State != reply.Vote.State || vote.Results != reply.Vote.Results {
			t.Errorf("%+v, the leader has %+v", vote, reply.Vote)
		}
		if _, err := c.Replica(mute).Status(t.Context()); err != nil {
			t.Error(err)
		}
		c.WaitEqual()
	})
}

func TestFaultsDoNotSurviveTheNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _, mute := startDrill(t)
		inject(t, c, mute, cluster.Fault{Kind: cluster.Mute})
		c.StopNode(mute)
		c.StartNode(mute)
		c.WaitReady(mute)
		c.Eventually("it answers", func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, time.Second) // the old connection may not have broken yet
			defer cancel()
			_, err := c.Replica(mute).Status(ctx)
			return err
		})
	})
}

func TestSlowNodeAnswersLate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := startDrill(t)
		const delay = 150 * time.Millisecond
		for _, id := range []cluster.NodeID{leader, follower} {
			inject(t, c, id, cluster.Fault{Kind: cluster.Slow, Delay: delay})
			start := time.Now()
			if _, err := c.Replica(id).Status(t.Context()); err != nil || time.Since(start) < delay {
				t.Errorf("%s answered after %v: %v", id, time.Since(start), err)
			}
		}
		start := time.Now()
		if result := outcome(t, c.Propose(batch(2, book("MTL", 1)))); result.Outcome != dems.Booked || time.Since(start) < delay {
			t.Errorf("%+v after %v", result, time.Since(start))
		}
		c.WaitEqual()
	})
}

// TestWrongResultsWithRightState has a follower falsify four results, which turns them into errors: the two of batch 2,
// one read, and the first of batch 3.
func TestWrongResultsWithRightState(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _, wrong := startDrill(t)
		heard := listen(t, c.Replica(wrong))
		heard.wait(c, 1)
		inject(t, c, wrong, cluster.Fault{Kind: cluster.WrongResults, Requests: 4})
		right := c.Propose(batch(2, book("MTL", 1), book("MTL", 2)))
		vote := heard.wait(c, 2)
		if vote.Results == right.Vote.Results || vote.State != right.Vote.State || vote.Index != right.Vote.Index {
			t.Errorf("it votes %+v, the leader %+v", vote, right.Vote)
		}
		reply, err := c.Replica(wrong).Results(t.Context(), session, 2) // doesn't count towards the fault's requests
		if err != nil || cluster.DigestOf(reply.Results) != vote.Results || reply.Vote.Results != vote.Results {
			t.Errorf("%+v, %v", reply, err)
		}
		results, err := cluster.DecodeResults(reply.Results)
		if err != nil || len(results) != 2 || results[0].Code == dems.OK || results[1].Code == dems.OK {
			t.Errorf("%+v, %v", results, err)
		}
		// Queries about the cluster itself are neither falsified nor counted.
		if registry := registryAt(t, c, wrong, 0); len(registry.FrontEnds) != 1 {
			t.Errorf("%+v", registry)
		}
		if result := read(t, c, wrong, right.Vote.Index, availability()); result.Code == dems.OK {
			t.Errorf("it reads %+v", result)
		}
		again := c.Propose(batch(3, book("MTL", 3), book("MTL", 4))) // one request is left
		vote = heard.wait(c, 3)
		reply, err = c.Replica(wrong).Results(t.Context(), session, 3)
		if results, _ = cluster.DecodeResults(reply.Results); err != nil || len(results) != 2 || results[0].Code == dems.OK ||
			results[1].Outcome != dems.Booked || vote.Results == again.Vote.Results {
			t.Errorf("%+v, %v", results, err)
		}
		again = c.Propose(batch(4, book("MTL", 5)))
		if vote := heard.wait(c, 4); vote.Results != again.Vote.Results || vote.State != again.Vote.State {
			t.Errorf("after four requests it votes %+v, the leader %+v", vote, again.Vote)
		}
		if result := read(t, c, wrong, again.Vote.Index, availability()); len(result.Events) != 1 || result.Events[0].Booked != 5 {
			t.Errorf("after four requests it reads %+v", result)
		}
		c.WaitEqual()
	})
}

// registryAt returns the registry that a node has once it has applied an index.
func registryAt(t *testing.T, c *testcluster.Cluster, id cluster.NodeID, index uint64) cluster.Registry {
	t.Helper()
	c.WaitApplied(id, index)
	known, err := registry(t.Context(), c, id)
	if err != nil {
		t.Fatal(err)
	}
	return known
}

func TestWrongResultsOfTheLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := startDrill(t)
		inject(t, c, leader, cluster.Fault{Kind: cluster.WrongResults, Requests: 1})
		wrong := c.Propose(batch(2, book("MTL", 1)))
		if result := outcome(t, wrong); result.Code == dems.OK || wrong.Vote.Results != cluster.DigestOf(wrong.Results) {
			t.Errorf("%+v", result)
		}
		c.WaitApplied(follower, wrong.Vote.Index)
		right, err := c.Replica(follower).Results(t.Context(), session, 2)
		if err != nil || outcome(t, right).Outcome != dems.Booked || right.Vote.State != wrong.Vote.State {
			t.Errorf("%+v, %v", right, err)
		}
		if result := outcome(t, c.Propose(batch(3, book("MTL", 2)))); result.Outcome != dems.Booked {
			t.Errorf("%+v", result)
		}
	})
}

func TestNodesOutsideDrillsRefuseFaults(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{Nodes: 1})
		for _, fault := range []cluster.Fault{{}, {Kind: cluster.WrongState}, {Kind: cluster.Mute}} {
			err := c.Node("n1").Inject(t.Context(), fault)
			if kind(t, err) != cluster.BadRequest || !strings.Contains(err.Error(), "--enable-faults") {
				t.Errorf("%+v: %v", fault, err)
			}
		}
	})
}

// TestServersCannotProposeForOthers has a front end, and a node that does not run, propose entries
// that they may not propose.
func TestServersCannotProposeForOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		waitRegistered(c, "n3")
		c.StopNode("n3")
		n3 := c.Endpoint(transport.RoleNode, "n3")
		defer n3.Close()
		asNode := func(leader cluster.NodeID) cluster.Replica { return n3.Peer(leader) } // n3 closes the connection
		asFrontEnd := func(leader cluster.NodeID) cluster.Replica { return c.Replica(leader) }
		inProcess := func(leader cluster.NodeID) cluster.Replica { return c.Node(leader) }
		// propose proposes an entry to the leader.
		propose := func(by func(cluster.NodeID) cluster.Replica, entry cluster.Entry) (index uint64, err error) {
			c.Eventually("somebody leads", func(ctx context.Context) error {
				var reply cluster.BatchReply
				reply, err = by(c.WaitLeader()).Propose(ctx, cluster.AppendEntry(nil, &entry))
				index = reply.Vote.Index
				if err != nil && kind(t, err) != cluster.BadRequest {
					return err
				}
				return nil
			})
			return index, err
		}
		frontEnd := func(id string) cluster.Entry {
			return cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{ID: id, Session: 5, Time: time.UnixMilli(1)}}
		}
		verdict := func(by cluster.NodeID) cluster.Entry {
			return cluster.Entry{Kind: cluster.VerdictEntry, Verdict: cluster.Verdict{
				Node: "n1", Incarnation: 1, By: by, ByIncarnation: 1, Index: 1, Time: time.UnixMilli(1),
			}}
		}
		replacement := cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{Node: "n1", Incarnation: 1, Time: time.UnixMilli(1)}}
		incident := cluster.Entry{Kind: cluster.IncidentEntry, Incident: cluster.Incident{Kind: cluster.RecoveryIncident, Time: time.UnixMilli(1)}}
		registered := cluster.Entry{Kind: cluster.RegisterNodeEntry, Registration: cluster.Registration{ID: "n2", Time: time.UnixMilli(1)}}
		for name, forbidden := range map[string]struct {
			by    func(cluster.NodeID) cluster.Replica
			entry cluster.Entry
		}{
			"front end: another one":   {asFrontEnd, frontEnd("fe2")},
			"front end: a node":        {asFrontEnd, registered},
			"front end: a verdict":     {asFrontEnd, verdict("n3")},
			"front end: a replacement": {asFrontEnd, replacement},
			"front end: an incident":   {asFrontEnd, incident},
			"node: another node":       {asNode, registered},
			"node: another's verdict":  {asNode, verdict("n2")},
			"node: a replacement":      {asNode, replacement},
			"node: an incident":        {asNode, incident},
		} {
			if _, err := propose(forbidden.by, forbidden.entry); err == nil || !strings.Contains(err.Error(), "may not propose") {
				t.Errorf("%s: %v", name, err)
			}
		}
		if _, err := propose(asFrontEnd, frontEnd("fe1")); err != nil {
			t.Errorf("a front end registers itself: %v", err)
		}
		other := frontEnd("fe2")
		other.Registration.Session++
		index, err := propose(inProcess, other)
		if err != nil {
			t.Errorf("inside the process everything may be proposed: %v", err)
		}
		if registry := registryAt(t, c, "n1", index); len(registry.FrontEnds) != 2 { // fe1 and fe2
			t.Errorf("%+v", registry)
		}
	})
}

// TestEntriesFromTheFutureAreRefused has servers whose clocks are ahead propose every kind of entry
// that has a time.
func TestEntriesFromTheFutureAreRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{Nodes: 1})
		waitSettled(c) // keeps the node's own registration apart from the entries below
		c.OpenSession(session)
		propose := func(by cluster.Replica, ahead time.Duration, entry cluster.Entry) error {
			stamp := time.Now().Add(ahead).UTC().Truncate(time.Millisecond)
			entry.Registration.Time, entry.Verdict.Time, entry.Incident.Time, entry.Replacement.Time = stamp, stamp, stamp, stamp
			entry.Revocation.Before = stamp
			// Only the last command is ahead, so the node has to check all of them.
			for i := range entry.Batch.Commands {
				entry.Batch.Commands[i].Time = time.UnixMilli(1)
			}
			if last := len(entry.Batch.Commands) - 1; last >= 0 {
				entry.Batch.Commands[last].Time = stamp
			}
			_, err := by.Propose(t.Context(), cluster.AppendEntry(nil, &entry))
			return err
		}
		who := cluster.Incarnation{Node: "n1", Number: 1}
		for name, entry := range map[string]cluster.Entry{
			"batch":       {Kind: cluster.BatchEntry, Batch: cluster.Batch{Session: session, Number: 1, Commands: []dems.Command{addEvent("MTL", 5), book("MTL", 1)}}},
			"front end":   {Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{ID: "fe1", Session: session}},
			"verdict":     {Kind: cluster.VerdictEntry, Verdict: cluster.Verdict{Node: "n1", Incarnation: 1, By: "n1", ByIncarnation: 1, Index: 1}},
			"incident":    {Kind: cluster.IncidentEntry, Incident: cluster.Incident{Kind: cluster.RecoveryIncident, Node: who.Node, Incarnation: who.Number}},
			"replacement": {Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{Node: "n1", Incarnation: 1}},
			"revocation":  {Kind: cluster.RevocationEntry, Revocation: cluster.Revocation{Subject: "operator/eve"}},
		} {
			// A front end proposes its own kinds of entry. The others are proposed within the node's process.
			by := cluster.Replica(c.Node("n1"))
			if entry.Kind == cluster.BatchEntry || entry.Kind == cluster.RegisterFrontEndEntry {
				by = c.Replica("n1")
			}
			if err := propose(by, 30*24*time.Hour, entry); err == nil || !strings.Contains(err.Error(), "ahead of the nodes' clocks") {
				t.Errorf("%s: %v", name, err)
			}
			// Up to five minutes are tolerated (replica.MaxAhead). The entry may still fail for another reason.
			if err := propose(by, 4*time.Minute, entry); err != nil && strings.Contains(err.Error(), "ahead") {
				t.Errorf("%s, four minutes ahead: %v", name, err)
			}
		}
	})
}

// TestMalformedRaftMessagesAreRefused has a broken or hostile member send malformed entries over
// Raft, as the leader of the next term.
func TestMalformedRaftMessagesAreRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		waitRegistered(c, "n3")
		c.StopNode("n3")
		c.WaitReady("n1")
		c.WaitReady("n2")
		c.OpenSession(session)
		// The test takes the place of n3's first incarnation, which Raft knows as n3.1.
		endpoint := c.Endpoint(transport.RoleNode, "n3")
		endpoint.SetCluster(c.Status(c.WaitLeader()).Topology.Cluster, nil)
		n3 := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream: endpoint.RaftLayer(1, cluster.BackupID{}), Timeout: 5 * time.Second, Logger: hclog.NewNullLogger(),
			MsgpackUseNewTimeFormat: true,
		})
		defer func() {
			if err := errors.Join(n3.Close(), endpoint.Close()); err != nil {
				t.Error(err)
			}
		}()
		for _, id := range []cluster.NodeID{"n1", "n2"} {
			status := c.Status(id)
			last := c.Node(id).Raft().LastIndex()
			for _, kind := range []raft.LogType{raft.LogCommand, raft.LogConfiguration} {
				request := raft.AppendEntriesRequest{
					RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n3.1"), Addr: []byte("n3")},
					Term:      status.Term + 1, PrevLogEntry: last, PrevLogTerm: status.Term, LeaderCommitIndex: last + 1,
					Entries: []*raft.Log{{Index: last + 1, Term: status.Term + 1, Type: kind, Data: []byte("nonsense")}},
				}
				who := string(id) + ".1"
				err := n3.AppendEntries(raft.ServerID(who), raft.ServerAddress(who), &request, &raft.AppendEntriesResponse{})
				if err == nil || !strings.Contains(err.Error(), "entry ") {
					t.Errorf("%s accepts it: %v", id, err)
				}
			}
		}
		if result := outcome(t, c.Propose(batch(1, addEvent("MTL", 5)))); result.Outcome != dems.Created {
			t.Errorf("%+v", result)
		}
	})
}

// TestAccusationsOfNonmembersAreRefused has a front end accuse nodes and incarnations that do not
// exist. Otherwise it could fill the incidents.
func TestAccusationsOfNonmembersAreRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		leader := c.Replica(c.WaitLeader())
		accuse := func(ctx context.Context, id cluster.NodeID, incarnation uint64) error {
			return leader.Report(ctx, cluster.Report{Kind: cluster.AccusationReport, Node: id, Incarnation: incarnation, Indexes: []uint64{1}})
		}
		c.Eventually("a member is accused", func(ctx context.Context) error { return accuse(ctx, "n2", 1) })
		for _, id := range []cluster.NodeID{"n2", "n9"} {
			if err := accuse(t.Context(), id, 7); err == nil || kind(t, err) != cluster.BadRequest {
				t.Errorf("incarnation 7 of %s: %v", id, err)
			}
		}
	})
}
