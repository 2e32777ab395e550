package frontend

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/writes"
	"dems/fsm"
	"dems/internal/wait"
	"dems/test/testscale"
)

// Distant nodes get batches in any order, while they fail and lie, sessions are lost, and streams give up at any
// moment. Each line is executed once and in its order, and single requests are linearizable.
func TestOrderWithBatchesInFlight(t *testing.T) {
	for seed := range testscale.Of[uint64](6, 30) {
		if err := simulateDistantStreams(t, seed); err != nil || t.Failed() {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// simulateDistantStreams runs one seed, and returns an error if the log has the lines (commands) of a batch stream out
// of order. The second argument of each NewPCG only gives each user of the seed a random sequence of its own.
func simulateDistantStreams(t *testing.T, seed uint64) (disorder error) {
	synctest.Test(t, func(t *testing.T) {
		s := newDistantSimulation(t, seed)
		defer s.stop()

		ctx, stop := context.WithCancel(context.Background())
		var faults, clients sync.WaitGroup
		faults.Go(func() { s.injectFaults(ctx) })

		var scripts [6][]scripted
		for i := range scripts {
			random := rand.New(rand.NewPCG(seed, uint64(10+i)))
			scripts[i] = script(random, 10+i, 100) // 100 lines about event 10+i; s.client uses only the events 0 to 3
			clients.Go(func() { s.sendImpatiently(random, scripts[i]) })
			clients.Go(func() { s.client(i, rand.New(rand.NewPCG(seed, uint64(100+i)))) })
		}
		clients.Wait()
		stop()
		faults.Wait()

		keys, overtaken := s.executedKeys()
		if overtaken == 0 {
			t.Error("no batch has overtaken another")
		}
		for _, lines := range scripts {
			if disorder = checkOrder(lines, keys); disorder != nil {
				return
			}
		}
		s.check()
	})
	return disorder
}

// newDistantSimulation returns a simulation with two front ends. A fifth of their proposals is held up.
func newDistantSimulation(t *testing.T, seed uint64) *simulation {
	h, r := &harness{t: t, fake: newFakeCluster(t, threeOrFiveNodes(seed))}, &route{roundTrip: farTrip}
	h.fake.delayBy(rand.New(rand.NewPCG(seed, 1)), farTrip)
	jitter := h.fake.delay // returns a random time below farTrip
	h.fake.delay = func() time.Duration { return farTrip/2 + jitter() }
	r.hold(func(ctx context.Context, _ uint64) {
		if jitter() < farTrip/5 {
			wait.For(ctx, 10*jitter()) // usually long enough for later batches to overtake it
		}
	})

	h.core = h.start("fe1", r.option)
	s := &simulation{
		harness: h, random: rand.New(rand.NewPCG(seed, 2)), cores: []*Core{h.core, h.start("fe2", r.option)},
		forgetsSessions: seed%3 == 0, liars: map[cluster.NodeID]bool{},
	}
	s.ticks.Store(1_000_000) // later than the times of the commands that script returns

	for _, core := range s.cores {
		h.awaitReady(core)
	}
	time.Sleep(writes.FarAfter) // until the nodes count as far, which allows several batches in flight
	return s
}

// sendImpatiently sends a stream in small pieces without a pause. It often gives up on a piece, and resumes at a random front
// end.
func (s *simulation) sendImpatiently(random *rand.Rand, lines []scripted) {
	for len(lines) > 0 {
		var commands []dems.Command
		for _, line := range lines[:min(1+random.IntN(4), len(lines))] {
			commands = append(commands, line.command)
		}

		ctx, cancel := context.WithTimeout(context.Background(), farTrip<<random.IntN(8)) // 1 to 128 round trips
		replies, _ := s.cores[random.IntN(len(s.cores))].DoSome(ctx, commands)            // lines without a result are sent again
		cancel()
		lines = lines[len(replies.Results):]
	}
}

// executedKeys applies the log to a new state machine. It returns the keys of the writes in the order of their
// execution, and how many batches were executed after one with a higher number.
func (h *harness) executedKeys() (keys []string, overtaken int) {
	h.fake.mu.Lock()
	defer h.fake.mu.Unlock()

	machine, highest := fsm.New(dems.DefaultCities()), map[uint64]uint64{}
	for i, data := range h.fake.log {
		applied, err := machine.Apply(uint64(i+1), data)
		if err != nil {
			h.t.Fatal(err)
		}
		if applied.Commands == 0 { // not a batch, or one that was not executed
			continue
		}
		if applied.Batch < highest[applied.Session] {
			overtaken++
		}
		highest[applied.Session] = max(highest[applied.Session], applied.Batch)

		entry, _ := cluster.DecodeEntry(data) // the machine has decoded it
		results, err := cluster.DecodeResults(applied.Results)
		if err != nil {
			h.t.Fatal(err)
		}
		for j, command := range entry.Batch.Commands {
			if command.Op.Mutates() && command.Key != "" && !results[j].Replayed {
				keys = append(keys, command.Key)
			}
		}
	}
	return keys, overtaken
}

// checkOrder returns an error unless the writes of a stream are among the keys once each, in their order.
func checkOrder(lines []scripted, keys []string) error {
	var want []string
	for _, line := range lines {
		if line.command.Op.Mutates() {
			want = append(want, line.command.Key)
		}
	}

	got := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !slices.Contains(want, key) })
	if !slices.Equal(want, got) {
		return fmt.Errorf("the lines of a stream were executed as %v", got)
	}
	return nil
}
