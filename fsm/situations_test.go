package fsm

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"
	"testing"

	"dems"
	"dems/cluster"
	"dems/test/race"

	"golang.org/x/sync/errgroup"
)

// coveringClusters is how many clusters have to reach every situation together.
const coveringClusters = 12

// playClusters plays as many clusters as -order-seeds says, and no fewer than least. It then plays further ones until
// all wanted situations have happened. So the short scale covers them too, whatever the seeds happen to draw.
func playClusters(t *testing.T, least uint64, wanted []string, play func(t *testing.T, seed uint64) *comparison) {
	var mu sync.Mutex
	finished, happened := uint64(0), map[string]int{}
	run := func(seed uint64) {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			c := play(t, seed)

			mu.Lock()
			defer mu.Unlock()
			finished++
			for what, count := range c.happened {
				happened[what] += count
			}
			for op := range c.succeeded {
				happened[op.String()+" succeeds"]++
			}
		})
	}

	seeds := max(least, *orderSeeds/race.Slowdown)
	var first errgroup.Group
	first.SetLimit(runtime.GOMAXPROCS(0))
	for seed := range seeds {
		first.Go(func() error {
			run(seed)
			return nil
		})
	}
	_ = first.Wait()

	for ; finished == seeds; seeds++ { // else one has failed, or -run has left some out
		wanted = slices.DeleteFunc(wanted, func(what string) bool { return happened[what] > 0 })
		if len(wanted) == 0 {
			break
		}
		if seeds >= coveringClusters {
			t.Errorf("in %d clusters, these never happened: %q", seeds, wanted)
			break
		}
		run(seeds)
	}

	for _, what := range slices.Sorted(maps.Keys(happened)) {
		t.Logf("%6d %s", happened[what], what)
	}
}

// situations returns wanted, the success of each operation of the levels from first to last, and the answers of each
// operation.
func situations(wanted []string, first, last cluster.Level, answersOf map[string][]string) []string {
	for _, op := range dems.Ops() {
		if level := max(cluster.Level(op.Describe().Level), cluster.Level1); first <= level && level <= last {
			wanted = append(wanted, op.String()+" succeeds")
		}
	}
	for op, answers := range answersOf {
		for _, answer := range answers {
			wanted = append(wanted, op+" "+answer)
		}
	}
	return wanted
}
