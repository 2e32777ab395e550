package simulation

import (
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/node"
	"dems/test/faultnet"
	"dems/test/testcluster"
	"dems/transport"
)

// meteredCluster is a cluster with a front end whose metrics can be read.
type meteredCluster struct {
	*testcluster.Cluster
	t       *testing.T
	core    *frontend.Core
	metrics *prometheus.Registry
}

// inOneRoom is the link between near servers.
var inOneRoom = faultnet.Link{Delay: 100 * time.Microsecond}

func startMeteredCluster(t *testing.T) *meteredCluster {
	c := &meteredCluster{t: t, metrics: prometheus.NewRegistry()}
	c.Cluster = testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) { config.EnableFaults = true }})
	c.Network.SetAll(inOneRoom)

	endpoint := c.Endpoint(transport.RoleFrontEnd, "fe2")
	config := frontend.Config{
		ID: "fe2", Address: "http://fe2", Metrics: c.metrics, Logger: slog.New(slog.DiscardHandler),
		Dial: func(address string) frontend.NodeClient { return endpoint.Replica(address) },
	}
	for _, id := range c.IDs() {
		config.Nodes = append(config.Nodes, c.Address(id))
	}

	var err error
	if c.core, err = frontend.NewCore(config); err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { c.core.Run(t.Context()) })
	t.Cleanup(func() {
		running.Wait()
		_ = endpoint.Close() // always nil
	})
	return c
}

// load starts a write every pause, for the duration lasts. It returns how long the writes took, shortest first.
func (c *meteredCluster) load(pause, lasts time.Duration) []time.Duration {
	write := dems.Command{Op: dems.AddEvent, By: managerOf(testEvent(0)), Event: testEvent(0), Capacity: 1}
	took := make([]time.Duration, lasts/pause)

	var clients sync.WaitGroup
	for i := range took {
		clients.Go(func() { took[i] = request(c.t, c.core.Do, write) })
		time.Sleep(pause)
	}
	clients.Wait()

	slices.Sort(took)
	return took
}

// wantDepth checks how many batches the front end allows in flight. That is 1 normally, and 4 (writes.FarDepth) once
// the round trip to the nodes has been at least 5 ms for a second.
func (c *meteredCluster) wantDepth(want float64) {
	c.t.Helper()
	families, err := c.metrics.Gather()
	if err != nil {
		c.t.Fatal(err)
	}

	var got float64
	for _, family := range families {
		if family.GetName() == "dems_frontend_batch_depth" {
			got = family.GetMetric()[0].GetGauge().GetValue()
		}
	}
	if got != want {
		c.t.Errorf("the depth is %v, want %v", got, want)
	}
}

// With one batch in flight, a write under load would first wait for the previous batch, and take 1.5 times as long as a
// lone write on average, and twice as long at worst. The limits of 1.3 and 1.5 can only be met with several in flight.
func TestDistantNodesGetSeveralBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startMeteredCluster(t)
		c.load(50*time.Millisecond, time.Second)
		c.wantDepth(1)

		leader := c.Address(c.WaitLeader())
		c.Network.SetAll(faultnet.Link{Delay: 5 * time.Millisecond})
		c.Network.SetLink(leader, "fe2:7000", inOneRoom)
		c.Network.SetLink("fe2:7000", leader, inOneRoom)
		alone := c.load(100*time.Millisecond, 3*time.Second)
		c.wantDepth(4)

		loaded := c.load(500*time.Microsecond, 500*time.Millisecond)
		loneWrite := alone[len(alone)/2]
		expectWithin(t, "median under load", loaded[len(loaded)/2], loneWrite*13/10)
		expectWithin(t, "p90 under load", loaded[len(loaded)*9/10], loneWrite*15/10)

		c.Network.SetAll(inOneRoom)
		c.load(5*time.Millisecond, 100*time.Millisecond)
		c.wantDepth(1)
	})
}

// The distance is QUIC's round-trip time, which doesn't include the time that a node takes to respond.
func TestSlowNodesAreNotDistant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 15 * time.Millisecond
		c := startMeteredCluster(t)
		for _, id := range c.IDs() {
			if err := c.Node(id).Inject(t.Context(), cluster.Fault{Kind: cluster.Slow, Delay: delay}); err != nil {
				t.Fatal(err)
			}
		}

		for range 6 { // 3 s in all, well over the second after which the depth would change
			if took := c.load(10*time.Millisecond, 500*time.Millisecond); took[0] < delay {
				t.Fatalf("a write took only %v", took[0])
			}
			c.wantDepth(1)
		}
	})
}

// All servers are equally far apart. A read takes one round trip. The followers' votes on a write arrive after 1.5, and
// the leader's response after 2. The limits of 1.6 and 1.8 reads thus show that the front end doesn't wait for the
// leader.
func TestDistantFrontEndTakesResultsFromFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startMeteredCluster(t)
		c.Network.SetAll(faultnet.Link{Delay: 10 * time.Millisecond})
		c.load(100*time.Millisecond, 3*time.Second) // the front end learns the distance

		get := dems.Command{Op: dems.GetEvent, By: managerOf(testEvent(0)), Event: testEvent(0)}
		var reads []time.Duration
		for range 21 { // an odd number, for the median
			reads = append(reads, request(t, c.core.Read, get))
		}
		slices.Sort(reads)
		read := reads[len(reads)/2]

		alone := c.load(100*time.Millisecond, 2*time.Second)
		expectWithin(t, "median of lone writes", alone[len(alone)/2], read*16/10)
		loaded := c.load(time.Millisecond, 500*time.Millisecond)
		expectWithin(t, "median under load", loaded[len(loaded)/2], read*18/10)
	})
}
