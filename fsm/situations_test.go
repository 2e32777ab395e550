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

// coveringClusters is the number of seeds after which a situation that has never happened fails the test.
const coveringClusters = 12

// minSeeds is how many seeds a test runs at least.
type minSeeds uint64

// runComparisons calls play for as many seeds as -order-seeds says, and no fewer than least. It then tries more seeds
// until every wanted situation has happened, so that even a short run covers them all. A situation is a key of
// comparison.happened.
func runComparisons(t *testing.T, least minSeeds, wanted []string, play func(t *testing.T, seed uint64) *comparison) {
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

	seeds := max(uint64(least), *modelSeeds/race.Slowdown)
	var first errgroup.Group
	first.SetLimit(runtime.GOMAXPROCS(0))
	for seed := range seeds {
		first.Go(func() error {
			run(seed)
			return nil
		})
	}
	_ = first.Wait()

	for ; finished == seeds; seeds++ { // stop if a seed has failed, or -run has skipped one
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

// situations adds two kinds of situation to wanted: "OP succeeds" for each operation that the levels from first to last
// introduce, and "KEY VALUE" for each value in answersOf, such as "putOrder event_full".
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
