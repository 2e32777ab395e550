package node_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dems/cluster"
	"dems/node"
	"dems/test/testcluster"
)

// startProductionCluster starts a cluster over UDP on the loopback with the default timeouts.
func startProductionCluster(b *testing.B) *testcluster.Cluster {
	b.Helper()
	c := testcluster.Start(b, testcluster.Config{UDP: true, Change: func(config *node.Config) {
		standard := node.DefaultConfig()
		config.HeartbeatTimeout, config.LeaderLease = standard.HeartbeatTimeout, standard.LeaderLease
	}})
	c.OpenSession(session)
	c.Propose(batch(1, addEvent("MTL", 1_000_000)))
	c.WaitEqual()
	return c
}

// votes counts the votes for each batch, and closes a channel when two nodes have voted.
type votes struct {
	mu     sync.Mutex
	counts map[uint64]int
	ready  map[uint64]chan struct{}
}

// majorityOn returns the channel that is closed once two nodes have voted on the batch with that number.
func (v *votes) majorityOn(number uint64) chan struct{} {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.ready[number] == nil {
		v.ready[number] = make(chan struct{})
	}
	return v.ready[number]
}

func (v *votes) count(votes []cluster.Vote) error {
	for _, vote := range votes {
		ready := v.majorityOn(vote.Batch)
		v.mu.Lock()
		if v.counts[vote.Batch]++; v.counts[vote.Batch] == 2 {
			close(ready)
		}
		v.mu.Unlock()
	}
	return nil
}

func watchVotes(b *testing.B, c *testcluster.Cluster) *votes {
	v := &votes{counts: make(map[uint64]int), ready: make(map[uint64]chan struct{})}
	ctx, cancel := context.WithCancel(b.Context())
	var group sync.WaitGroup
	for _, id := range c.IDs() {
		group.Go(func() { _ = c.Replica(id).Votes(ctx, session, v.count) })
	}
	b.Cleanup(func() { cancel(); group.Wait() })
	return v
}

// BenchmarkIdleBooking measures one booking at a time in an idle cluster: until the leader replies,
// and until two nodes have voted.
func BenchmarkIdleBooking(b *testing.B) {
	c := startProductionCluster(b)
	leader := c.Replica(c.WaitLeader())
	v := watchVotes(b, c)
	var replied, voted []time.Duration
	for number := 2; b.Loop(); number++ {
		start := time.Now()
		if _, err := leader.Propose(b.Context(), batch(number, book("MTL", number%customerNumbers))); err != nil {
			b.Fatal(err)
		}
		replied = append(replied, time.Since(start))
		<-v.majorityOn(uint64(number))
		voted = append(voted, time.Since(start))
		time.Sleep(5 * time.Millisecond) // lets the cluster become idle again
	}
	for name, list := range map[string][]time.Duration{"reply": replied, "votes": voted} {
		slices.Sort(list)
		b.ReportMetric(float64(list[len(list)/2].Microseconds()), name+"-p50-µs")
		b.ReportMetric(float64(list[len(list)*99/100].Microseconds()), name+"-p99-µs")
	}
}

// BenchmarkBatches measures how many commands a second are done, with MaxStoredBatches proposals in flight. A
// command is done when two nodes have voted.
func BenchmarkBatches(b *testing.B) {
	for _, size := range []int{1, 100, 512} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			c := startProductionCluster(b)
			leader := c.Replica(c.WaitLeader())
			v := watchVotes(b, c)
			var next atomic.Int64
			next.Store(1) // batch 1 has added the event
			var group sync.WaitGroup
			b.ResetTimer()
			for range cluster.MaxStoredBatches {
				group.Go(func() {
					for {
						number := int(next.Add(1))
						if number > b.N+1 {
							return
						}
						if _, err := leader.Propose(b.Context(), batch(number, bookings(number, size)...)); err != nil {
							b.Error(err)
							return
						}
						<-v.majorityOn(uint64(number))
					}
				})
			}
			group.Wait()
			b.ReportMetric(float64(b.N*size)/b.Elapsed().Seconds(), "commands/s")
		})
	}
}

// BenchmarkIdleProcessor measures how much of one core three idle nodes use.
func BenchmarkIdleProcessor(b *testing.B) {
	startProductionCluster(b)
	used := func() time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			b.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	time.Sleep(time.Second) // leaves the start out of the measurement
	before, start := used(), time.Now()
	time.Sleep(5 * time.Second)
	b.ReportMetric(100*float64(used()-before)/float64(time.Since(start)), "%core")
}
