package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/node/storage"
	"dems/test/faultnet"
	"dems/test/testcluster"
	"dems/transport"

	"github.com/prometheus/client_golang/prometheus"
)

// kind returns the kind of err, and fails the test if err is not a ReplicaError.
func kind(t testing.TB, err error) cluster.ReplicaErrorKind {
	t.Helper()
	got, ok := errors.AsType[*cluster.ReplicaError](err)
	if !ok {
		t.Fatalf("no ReplicaError: %v", err)
	}
	return got.Kind
}

// others returns all nodes but one.
func others(c *testcluster.Cluster, id cluster.NodeID) []cluster.NodeID {
	return slices.DeleteFunc(c.IDs(), func(other cluster.NodeID) bool { return other == id })
}

func TestEveryNodeVotesTheSame(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		c.OpenSession(session)
		ctx, cancel := context.WithCancel(t.Context())
		votes := make(chan cluster.Vote, 100)
		var group sync.WaitGroup
		for _, id := range c.IDs() {
			group.Go(func() {
				for ctx.Err() == nil { // a node that has no leader yet refuses
					_ = c.Replica(id).Votes(ctx, session, func(got []cluster.Vote) error {
						for _, vote := range got {
							votes <- vote
						}
						return nil
					})
				}
			})
		}
		// The event has two seats, so the third booking fails.
		reply := c.Propose(batch(1, addEvent("MTL", 2), book("MTL", 1), book("MTL", 2), book("MTL", 3)))
		results, err := cluster.DecodeResults(reply.Results)
		if err != nil || len(results) != 4 || results[2].Outcome != dems.Booked || results[3].Code != dems.EventFull {
			t.Fatalf("%+v %v", results, err)
		}
		voted := make(map[cluster.NodeID]bool)
		for len(voted) < 3 {
			vote := <-votes
			if vote.Batch != 1 || vote.Index < reply.Vote.Index {
				continue // the registration of the session, or an attempt to propose the batch whose answer did not come in time
			}
			if vote.Results != cluster.DigestOf(reply.Results) || vote.State != reply.Vote.State || vote.Index != reply.Vote.Index {
				t.Fatalf("%+v, the leader has %+v", vote, reply.Vote)
			}
			voted[vote.Node] = true
		}
		cancel()
		group.Wait()
		for _, id := range c.IDs() { // later calls get the same
			got, err := c.Replica(id).Results(t.Context(), session, 1)
			if err != nil || !bytes.Equal(got.Results, reply.Results) || got.Vote.Node != id {
				t.Errorf("%s: %+v %v", id, got, err)
			}
			again, stop := context.WithCancel(t.Context())
			err = c.Replica(id).Votes(again, session, func(got []cluster.Vote) error {
				// A new stream begins with the earlier votes: on the session's registration, and on the batch.
				if last := got[len(got)-1]; len(got) < 2 || last.Batch != 1 || last.State != reply.Vote.State {
					t.Errorf("%s replays %+v", id, got)
				}
				stop()
				return nil
			})
			if again.Err() == nil {
				t.Errorf("%s: %v", id, err)
			}
			stop()
		}
		if _, err := c.Replica("n1").Results(t.Context(), session, 2); kind(t, err) != cluster.NotReady { // batch 2 was never proposed
			t.Error(err)
		}
		c.WaitEqual()
	})
}

// TestLeaderKilledWithProposalsInFlight kills leaders while batches are in flight. Their front end
// proposes every batch again, under its number, until it has an answer. Each must have its effect
// once.
func TestLeaderKilledWithProposalsInFlight(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 1000)))
		number := 1
		for range 3 {
			leader := c.WaitLeader()
			var group sync.WaitGroup
			first := number + 1
			for range cluster.MaxStoredBatches {
				number++
				entry := batch(number, book("MTL", number))
				group.Go(func() { _, _ = c.Replica(leader).Propose(t.Context(), entry) })
			}
			c.KillNode(leader)
			group.Wait()
			for ; first <= number; first++ {
				if result := outcome(t, c.Propose(batch(first, book("MTL", first)))); result.Outcome != dems.Booked {
					t.Fatalf("batch %d: %+v", first, result)
				}
			}
			c.StartNode(leader)
			c.WaitReady(leader)
		}
		c.WaitEqual()
		for _, id := range c.IDs() {
			result := read(t, c, id, 0, availability())
			if len(result.Events) != 1 || result.Events[0].Booked != uint32(number-1) { // one for each batch but the first
				t.Fatalf("%s: %+v, want %d bookings", id, result.Events, number-1)
			}
		}
	})
}

// availability returns the query for all events.
func availability() cluster.Query {
	return cluster.Query{Kind: cluster.OperationQuery, Log: true, Command: dems.Command{
		Op: dems.ListEventAvailability, Time: time.UnixMilli(4), By: user(dems.Manager, 1), Event: dems.EventKey{Type: dems.Seminar},
	}}
}

// read returns a node's answer to a query.
func read(t *testing.T, c *testcluster.Cluster, id cluster.NodeID, minIndex uint64, query cluster.Query) dems.Result {
	t.Helper()
	reply, err := c.Replica(id).Query(t.Context(), cluster.QueryBatch{MinIndex: minIndex, Queries: []cluster.Query{query}})
	if err != nil {
		t.Fatalf("%s: %v", id, err)
	}
	results, err := cluster.DecodeResults(reply.Answers[0].Result)
	if err != nil || len(results) != 1 || reply.Applied < minIndex || reply.Node != id {
		t.Fatalf("%s: %+v %v", id, reply, err)
	}
	return results[0]
}

func TestReadsWaitForAnIndexAndAreRecorded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		c.OpenSession(session)
		leader := c.WaitLeader()
		follower := others(c, leader)[0]
		var indexes []uint64
		for number := 1; number <= 20; number++ {
			reply := c.Propose(batch(number, addEvent("MTL", uint32(number))))
			indexes = append(indexes, reply.Vote.Index)
			result := read(t, c, follower, reply.Vote.Index, availability())
			if len(result.Events) != 1 || result.Events[0].Capacity != uint32(number) {
				t.Fatalf("after batch %d: %+v", number, result)
			}
		}
		c.Eventually("the reads are recorded", func(context.Context) error {
			data, err := os.ReadFile(filepath.Join(c.Dir(follower), "logs", "MTL.reads.log"))
			lines := regexp.MustCompile(`"seq":(\d+),"op":"listEventAvailability"`).FindAllSubmatch(data, -1)
			if err == nil && len(lines) != 20 {
				return errors.New("too few")
			}
			for i, line := range lines { // an index at which the answer holds
				if seq, _ := strconv.ParseUint(string(line[1]), 10, 64); seq < indexes[i] {
					return fmt.Errorf("read %d is recorded at %d, before %d", i, seq, indexes[i])
				}
			}
			return err
		})
		status := c.Status(follower)
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		if _, err := c.Node(follower).Query(ctx, cluster.QueryBatch{MinIndex: status.Applied + 1000}); kind(t, err) != cluster.NotReady {
			t.Error(err)
		}
		// These are invalid: too many queries, one without a kind, and a write.
		for _, queries := range [][]cluster.Query{make([]cluster.Query, cluster.MaxQueries+1), {{}}, {{Kind: cluster.OperationQuery, Command: book("MTL", 1)}}} {
			if _, err := c.Node(follower).Query(t.Context(), cluster.QueryBatch{Queries: queries}); kind(t, err) != cluster.BadRequest {
				t.Error(err)
			}
		}
		c.WaitEqual() // reads do not change the city logs
	})
}

// capacityBatch returns the batch with the given number, which sets the event's capacity to that number.
func capacityBatch(number int) []byte { return batch(number, addEvent("MTL", uint32(number))) }

// TestListsAgreeDuringChanges asks all nodes for a list while the events keep changing. Lists come from pictures, which
// all nodes take after the same entries, so the replies are usually identical.
func TestListsAgreeDuringChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		c.Network.SetAll(faultnet.Link{Delay: 5 * time.Millisecond}) // without a delay, constant load would stop virtual time
		c.OpenSession(session)
		query, number, agreed := availability(), 1, 0
		query.Kind = cluster.ListQuery
		last := c.Propose(batch(number, addEvent("MTL", 1)))
		for range 5 {
			batch := cluster.QueryBatch{MinIndex: last.Vote.Index, Queries: []cluster.Query{query}}
			replies := make(chan cluster.QueryReply, len(c.IDs()))
			for _, id := range c.IDs() {
				go func() {
					reply, err := c.Replica(id).Query(t.Context(), batch)
					if err != nil {
						t.Errorf("%s: %v", id, err)
					}
					replies <- reply
				}()
			}
			for len(replies) < cap(replies) { // until all nodes have replied
				number++
				last = c.Propose(capacityBatch(number))
			}
			first, same := <-replies, 1
			for range cap(replies) - 1 {
				if reply := <-replies; reflect.DeepEqual(reply.Answers, first.Answers) && reply.Applied == first.Applied {
					same++
				}
			}
			if same == cap(replies) { // otherwise a new picture was taken between their replies
				agreed++
			}
			if first.Applied < batch.MinIndex {
				t.Errorf("the list is of %d, before %d", first.Applied, batch.MinIndex)
			}
		}
		if agreed == 0 {
			t.Error("they never agreed")
		}
	})
}

func TestRefusedProposals(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) {
			config.MaxProposals, config.MaxQueries = 1, 1
		}})
		for _, entry := range [][]byte{nil, []byte("nonsense"), make([]byte, cluster.MaxEntryBytes+1)} {
			waitRefused(t, c, func(ctx context.Context, leader cluster.NodeID) error {
				_, err := c.Node(leader).Propose(ctx, entry)
				return err
			})
		}
		var leader cluster.NodeID
		c.Eventually("a follower names the leader", func(ctx context.Context) error {
			leader = c.WaitLeader()
			follower := c.Node(others(c, leader)[0])
			_, err := follower.Propose(ctx, batch(1, book("MTL", 1)))
			refused, ok := errors.AsType[*cluster.ReplicaError](err)
			if !ok || refused.Kind != cluster.NotLeader || refused.Leader != leader {
				return fmt.Errorf("%s leads: %w", leader, err)
			}
			if index, err := follower.ReadIndex(ctx); err == nil || kind(t, err) != cluster.NotLeader {
				return fmt.Errorf("%s leads: a read index of %d, %w", leader, index, err)
			}
			return nil
		})

		// The nodes' registrations count towards the limit, and so does the barrier before a leader's first batch.
		waitSettled(c)
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 10)))
		leader = c.WaitLeader()
		synctest.Wait()

		// Alone, the leader cannot commit, so a proposal hangs until it steps down. That takes virtual time, and none
		// passes before the second proposal.
		isolate(c, leader)
		hanging := make(chan error, 1)
		go func() {
			_, err := c.Node(leader).Propose(t.Context(), batch(2, book("MTL", 1)))
			hanging <- err
		}()
		synctest.Wait()
		_, err := c.Node(leader).Propose(t.Context(), batch(3, book("MTL", 2)))
		if kind(t, err) != cluster.NotApplied || !errors.Is(err, cluster.ErrBusy) {
			t.Errorf("the proposal beyond the limit: got %v, want NotApplied because the node is busy", err)
		}
		if err := <-hanging; kind(t, err) != cluster.UnknownOutcome {
			t.Errorf("the hanging proposal: got %v, want UnknownOutcome", err)
		}
		c.Network.Heal()
		c.WaitEqual()
	})
}

// waitRefused calls ask with the leader until the leader rejects the call with cluster.BadRequest.
func waitRefused(t *testing.T, c *testcluster.Cluster, ask func(ctx context.Context, leader cluster.NodeID) error) {
	t.Helper()
	c.Eventually("the leader refuses it", func(ctx context.Context) error {
		err := ask(ctx, c.WaitLeader())
		if err == nil {
			t.Fatal("it was taken")
		}
		if kind(t, err) != cluster.BadRequest {
			return err
		}
		return nil
	})
}

// isolate cuts a node off from the others in both directions.
func isolate(c *testcluster.Cluster, id cluster.NodeID) {
	var rest []string
	for _, other := range others(c, id) {
		rest = append(rest, c.Address(other))
	}
	c.Network.Partition([]string{c.Address(id)}, rest)
}

func TestMinorityStops(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 10)))
		old := c.WaitLeader()
		isolate(c, old)
		c.Eventually("the leader alone steps down", func(context.Context) error {
			if c.Status(old).Leader == old {
				return errors.New("it still leads")
			}
			return nil
		})
		if _, err := c.Node(old).Propose(t.Context(), batch(9, book("MTL", 9))); kind(t, err) != cluster.NotLeader {
			t.Error(err)
		}
		if result := outcome(t, c.Propose(batch(2, book("MTL", 1)))); result.Outcome != dems.Booked {
			t.Fatalf("the majority: %+v", result)
		}
		c.Network.Heal()
		c.WaitEqual()
	})
}

func TestTransfer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		leader := c.WaitLeader()
		next := others(c, leader)[0]
		// A follower cannot transfer, n9 doesn't exist, and a transfer to the leader itself does nothing. NotLeader is
		// always acceptable, because there may have been an election.
		if err := c.Replica(next).Transfer(t.Context(), leader); kind(t, err) != cluster.NotLeader {
			t.Error(err)
		}
		if err := c.Node(leader).Transfer(t.Context(), "n9"); kind(t, err) != cluster.BadRequest && kind(t, err) != cluster.NotLeader {
			t.Error(err)
		}
		if err := c.Node(leader).Transfer(t.Context(), leader); err != nil && kind(t, err) != cluster.NotLeader {
			t.Error(err)
		}
		c.Eventually("leadership is handed to a node", func(ctx context.Context) error {
			if leader = c.WaitLeader(); leader == next {
				return nil
			}
			return errors.Join(c.Replica(leader).Transfer(ctx, next), errors.New("the next attempt checks who leads"))
		})
		c.Eventually("leadership is handed to any node", func(ctx context.Context) error {
			if c.WaitLeader() != next {
				return nil
			}
			return errors.Join(c.Replica(next).Transfer(ctx, ""), errors.New("the next attempt checks who leads"))
		})
	})
}

func TestStoppedLeaderHandsOver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const heartbeat = 4 * time.Second
		c := testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) {
			config.HeartbeatTimeout = heartbeat // an election would take longer than that
		}})
		c.OpenSession(session)
		leader := c.WaitLeader()
		stopped := c.Node(leader)
		start := time.Now()
		c.StopNode(leader)
		c.WaitLeader()
		c.Propose(batch(1, addEvent("MTL", 10)))
		if took := time.Since(start); took > heartbeat {
			t.Errorf("it took %v until the next leader worked", took)
		}
		for name, err := range map[string]error{
			"Propose":   func() error { _, err := stopped.Propose(t.Context(), batch(2, book("MTL", 1))); return err }(),
			"Query":     func() error { _, err := stopped.Query(t.Context(), cluster.QueryBatch{}); return err }(),
			"Votes":     stopped.Votes(t.Context(), 1, nil),
			"Results":   func() error { _, err := stopped.Results(t.Context(), session, 1); return err }(),
			"Status":    func() error { _, err := stopped.Status(t.Context()); return err }(),
			"CityLog":   func() error { _, err := stopped.CityLog(t.Context(), dems.City{'M', 'T', 'L'}, 0, 1); return err }(),
			"ReadIndex": func() error { _, err := stopped.ReadIndex(t.Context()); return err }(),
			"Transfer":  stopped.Transfer(t.Context(), ""),
		} {
			if got := kind(t, err); got != cluster.NotApplied && got != cluster.NotReady {
				t.Errorf("%s of a stopped node: %v", name, err)
			}
		}
	})
}

func TestNodeWithOtherCitiesIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		isCorrected := false
		c := testcluster.New(t, testcluster.Config{Change: func(config *node.Config) {
			if config.ID == "n3" && isCorrected {
				config.DataDir = t.TempDir() // its first directory has recorded the wrong cities
			} else if config.ID == "n3" {
				config.Cities = dems.Cities{{City: dems.City{'M', 'T', 'L'}, Name: "Montréal"}}
			}
		}})
		for _, id := range c.IDs() {
			c.StartNode(id)
		}
		if err := c.Node("n3").Err(); err == nil || !strings.Contains(err.Error(), "the cluster rejects this node") ||
			!strings.Contains(err.Error(), "Montréal") {
			t.Fatal(err)
		}
		c.WaitReady("n1")
		c.WaitReady("n2")
		_ = c.DropNode("n3")
		isCorrected = true
		c.StartNode("n3")
		c.OpenSession(session) // succeeds only once all initial nodes have registered
	})
}

func TestRegistry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		metrics := prometheus.NewRegistry()
		c := testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) {
			if config.ID == "n1" {
				config.Metrics = metrics
			}
		}})
		c.Eventually("all nodes are registered", func(ctx context.Context) error {
			known, err := registry(ctx, c, "n2")
			if err != nil || len(known.Nodes) != 3 {
				return errors.Join(err, errors.New("too few"))
			}
			for _, n := range known.Nodes {
				if n.Address != c.Address(cluster.NodeID(n.ID)) || n.Version != "test" || n.Incarnation != 1 {
					t.Fatalf("%+v", n)
				}
			}
			return nil
		})
		const nodeMetrics = 19 // the names that metrics.go registers
		families, err := metrics.Gather()
		if err != nil || len(families) != nodeMetrics {
			t.Fatalf("%d metrics, %v", len(families), err)
		}
		c.StopNode("n1")
		if families, err := metrics.Gather(); err != nil || len(families) != 0 {
			t.Fatalf("%d metrics are left, %v", len(families), err)
		}
	})
}

func TestNodeNeedsItsOwnEndpoint(t *testing.T) {
	c := testcluster.New(t, testcluster.Config{Nodes: 1})
	config := c.NodeConfig("n1")
	config.Endpoint = c.Endpoint(transport.RoleNode, "n2")
	defer config.Endpoint.Close()
	n, err := node.Open(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Run(t.Context()); err == nil || !strings.Contains(err.Error(), "certificate is for n2") {
		t.Fatal(err)
	}
}

func TestNodeThatNeverRuns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Config{Nodes: 1})
		registry := prometheus.NewRegistry()
		for range 2 { // the second round shows that Close has released the directory and the metrics
			config := c.NodeConfig("n1")
			config.Metrics = registry
			config.Endpoint = c.Endpoint(transport.RoleNode, "n1")
			n, err := node.Open(t.Context(), config)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := n.Propose(t.Context(), nil); kind(t, err) != cluster.NotApplied {
				t.Error(err)
			}
			if _, err := n.Query(t.Context(), cluster.QueryBatch{}); kind(t, err) != cluster.NotReady {
				t.Error(err)
			}
			if status, err := n.Status(t.Context()); err != nil || !status.Fresh || status.Ready {
				t.Errorf("%+v %v", status, err)
			}
			if _, err := node.Open(t.Context(), config); !errors.Is(err, storage.ErrInUse) {
				t.Errorf("opened twice: %v", err)
			}
			if err := errors.Join(n.Close(), n.Close(), config.Endpoint.Close()); err != nil { // closing twice is allowed
				t.Fatal(err)
			}
		}
		config := c.NodeConfig("n1")
		config.Metrics, config.Endpoint = registry, c.Endpoint(transport.RoleNode, "n1")
		defer config.Endpoint.Close()
		// Open fails if one of its metrics is already registered. The help text has to be the node's own, because a
		// registry remembers it even after Unregister.
		taken := prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "dems_node_term", Help: "The current Raft term, a number that increases with each leader election.",
		})
		if err := registry.Register(taken); err != nil {
			t.Fatal(err)
		}
		if _, err := node.Open(t.Context(), config); err == nil {
			t.Error("opened though a metric's name is taken")
		}
		registry.Unregister(taken)
		n, err := node.Open(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
	})
}

func TestNodeStopsWhenItsSocketFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{Nodes: 1})
		c.Network.Close()
		if err := c.Node("n1").Err(); err == nil || !strings.Contains(err.Error(), "the UDP socket failed") {
			t.Fatal(err)
		}
		_ = c.DropNode("n1")
	})
}

// TestFollowersLearnOfCommitsAtOnce delays Raft's own commit notifications beyond the end of the test, so followers can
// only learn of commits from the node's announcements.
func TestFollowersLearnOfCommitsAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) { config.CommitTimeout = time.Hour }})
		c.OpenSession(session)
		for number := 1; number <= 5; number++ {
			reply := c.Propose(batch(number, addEvent("MTL", 10)))
			c.Eventually("a majority applies it", func(context.Context) error { // a node without the entry refuses the announcement
				applied := 0
				for _, id := range c.IDs() {
					if c.Status(id).Applied >= reply.Vote.Index {
						applied++
					}
				}
				if applied < 2 {
					return fmt.Errorf("%d of 3 have applied %d", applied, reply.Vote.Index)
				}
				return nil
			})
			c.Eventually("the leader's index covers what was acknowledged", func(ctx context.Context) error {
				index, err := c.Replica(c.WaitLeader()).ReadIndex(ctx)
				if err == nil && index < reply.Vote.Index {
					t.Fatalf("index %d, acknowledged %d", index, reply.Vote.Index)
				}
				return err
			})
		}
	})
}
