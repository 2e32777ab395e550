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

// gauged is a cluster with a front end whose metrics can be read.
type gauged struct {
	*testcluster.Cluster
	t       *testing.T
	core    *frontend.Core
	metrics *prometheus.Registry
}

// inOneRoom is the link between near servers.
var inOneRoom = faultnet.Link{Delay: 100 * time.Microsecond}

func startGauged(t *testing.T) *gauged {
	c := &gauged{t: t, metrics: prometheus.NewRegistry()}
	c.Cluster = testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) { config.EnableFaults = true }})
	c.Network.SetAll(inOneRoom)

	endpoint := c.Endpoint(transport.RoleFrontEnd, "fe2")
	config := frontend.Config{
		ID: "fe2", Address: "http://fe2", Metrics: c.metrics, Logger: slog.New(slog.DiscardHandler),
		Dial: func(address string) cluster.Replica { return endpoint.Replica(address) },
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

// load begins a write after every pause, for some time. It returns their durations, the shortest first.
func (c *gauged) load(pause, lasts time.Duration) []time.Duration {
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

func (c *gauged) wantDepth(want float64) {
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

// With one batch in flight, a write under load waits for half a batch on average, and for a whole one at worst.
func TestDistantNodesGetSeveralBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startGauged(t)
		c.load(50*time.Millisecond, time.Second)
		c.wantDepth(1)

		leader := c.Address(c.WaitLeader())
		c.Network.SetAll(faultnet.Link{Delay: 5 * time.Millisecond})
		c.Network.SetLink(leader, "fe2:7000", inOneRoom)
		c.Network.SetLink("fe2:7000", leader, inOneRoom)
		alone := c.load(100*time.Millisecond, 3*time.Second)
		c.wantDepth(4)

		loaded := c.load(500*time.Microsecond, 500*time.Millisecond)
		batch := alone[len(alone)/2]
		expectWithin(t, "median under load", loaded[len(loaded)/2], batch*13/10)
		expectWithin(t, "p90 under load", loaded[len(loaded)*9/10], batch*15/10)

		c.Network.SetAll(inOneRoom)
		c.load(5*time.Millisecond, 100*time.Millisecond)
		c.wantDepth(1)
	})
}

// Nodes that are slow to answer still acknowledge packets, or say for how long they have held that back.
func TestSlowNodesAreNotDistant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 15 * time.Millisecond
		c := startGauged(t)
		for _, id := range c.IDs() {
			if err := c.Node(id).Inject(t.Context(), cluster.Fault{Kind: cluster.Slow, Delay: delay}); err != nil {
				t.Fatal(err)
			}
		}

		for range 6 {
			if took := c.load(10*time.Millisecond, 500*time.Millisecond); took[0] < delay {
				t.Fatalf("a write took only %v", took[0])
			}
			c.wantDepth(1)
		}
	})
}

// The leader's answer takes two round trips. The followers' votes take one and a half, and a read takes one.
func TestDistantFrontEndTakesResultsFromFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startGauged(t)
		c.Network.SetAll(faultnet.Link{Delay: 10 * time.Millisecond})
		c.load(100*time.Millisecond, 3*time.Second)

		get := dems.Command{Op: dems.GetEvent, By: managerOf(testEvent(0)), Event: testEvent(0)}
		var reads []time.Duration
		for range 21 {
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
