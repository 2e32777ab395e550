//go:build linux && sweep

package sweep

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"text/tabwriter"
	"time"

	"dems/test/internal/harness"
	"dems/test/sweep/instrument"
	"dems/test/sweep/instrument/tripwire"
)

var (
	leaderCases   = flag.Int("leaders", 40, "the number of cases on the leader")
	followerCases = flag.Int("followers", 12, "the number of cases on a follower")
	seed          = flag.Uint64("seed", 0, "determines the cases; 0 draws a new seed")
	nodeCount     = flag.Int("nodes", 3, "3 nodes with one faulty node, or 5 with two")
	clientCount   = flag.Int("clients", 0, "how many sales can be pending (default: 1 or 24, depending on the function)")
	atOnce        = flag.Int("at-once", 4, "how many cases run at the same time")
	chosenCases   = flag.String("case", "", "run these cases instead of random ones: ROLE:FAULT:FUNCTION, separated by commas or spaces")
	sourceDir     = flag.String("source", "", "the source tree whose demsd is tested (default: this one)")
	logsDir       = flag.String("logs", filepath.Join(os.TempDir(), "dems-sweep"), "the directory for the logs of failed cases")
)

// TestSweep is make sweep. It prints its results as they arrive, because it can take an hour.
func TestSweep(t *testing.T) {
	if *nodeCount != 3 && *nodeCount != 5 || *atOnce < 1 || *clientCount < 0 {
		t.Fatal("NODES must be 3 or 5, and PARALLEL and CLIENTS must be positive")
	}
	began := time.Now()
	program, functions := build(t, cmp.Or(*sourceDir, "."), func(string) bool { return true })
	fmt.Printf("Built demsd with switches in %d functions in %v.\n", len(functions), time.Since(began).Round(time.Second))
	r := runner{program: program, logs: *logsDir}

	var queues []*queue
	if *chosenCases == "" {
		queues = drawCases(t, r, functions)
	}
	for text := range strings.FieldsSeq(strings.ReplaceAll(*chosenCases, ",", " ")) {
		c, err := parseCase(text, *nodeCount, functions)
		harness.MustSucceed(t, err)
		queues = append(queues, &queue{cases: []sweepCase{c}, wanted: 1})
	}

	began = time.Now()
	usedBefore := processorTime()
	outcomes := runAll(t, r, queues)
	printSummary(outcomes)
	perCase := (processorTime() - usedBefore) / time.Duration(max(1, len(outcomes)))
	fmt.Printf("\n%d cases took %v, and %v of processor time each.\n",
		len(outcomes), time.Since(began).Round(time.Second), perCase.Round(10*time.Millisecond))

	for _, o := range outcomes {
		if o.hasFailed() {
			t.Fail()
			fmt.Printf("\n%v\n  repeat: %s\n  logs:   %s\n", o, commandFor(o.sweepCase), o.logs)
		}
	}
	for _, q := range queues {
		if q.wanted > 0 {
			t.Errorf("%d of the wanted cases are missing, because the workload did not call enough of the functions", q.wanted)
		}
	}
}

func commandFor(c sweepCase) string {
	command := fmt.Sprintf("make sweep CASE=%s NODES=%d CLIENTS=%d", c, c.nodes, c.clients)
	if *sourceDir != "" {
		command += fmt.Sprintf(" SOURCE=%q", *sourceDir)
	}
	return command
}

// queue is cases in the order in which they are tried, until enough of them have proved something.
type queue struct {
	cases  []sweepCase
	wanted int // how many more have to be started
}

// drawCases returns a queue for each role.
func drawCases(t *testing.T, r runner, functions []instrument.Function) []*queue {
	if *seed == 0 {
		*seed = 1 + rand.Uint64N(1_000_000)
	}
	called := discover(t, r)
	fmt.Printf("The workload runs %d functions on the leader, and %d on a follower. SEED=%d\n",
		len(called[leader]), len(called[follower]), *seed)
	return []*queue{
		{cases: shuffledCases(leader, functions, called[leader]), wanted: *leaderCases},
		{cases: shuffledCases(follower, functions, called[follower]), wanted: *followerCases},
	}
}

// discover runs the workload without a fault, and returns the functions that it runs in each role.
func discover(t *testing.T, r runner) map[role]map[string]bool {
	const attempts = 5 // on a busy machine, an election can mix up the roles
	c := sweepCase{role: leader, fault: tripwire.Record, function: "all", nodes: *nodeCount, clients: manyClients}
	for range attempts {
		o := r.run(t, c, c.promised())
		if o.hasFailed() || o.elections > 0 {
			fmt.Printf("The run without a fault was disturbed: %v %s\n", o, o.logs)
			continue
		}

		called := map[role]map[string]bool{leader: {}, follower: {}}
		for node, functions := range o.hits {
			roleOfNode := follower
			if node == o.firstLeader {
				roleOfNode = leader
			}
			for _, function := range functions {
				called[roleOfNode][function] = true
			}
		}
		return called
	}
	t.Fatalf("none of %d runs without a fault passed without an election", attempts)
	return nil
}

// shuffledCases returns all cases for the called functions, with the faults taking turns. It sorts them by a hash, so a
// seed draws nearly the same cases even if discovery finds a few more or fewer functions.
func shuffledCases(of role, functions []instrument.Function, called map[string]bool) []sweepCase {
	rank := func(c sweepCase) []byte {
		sum := sha256.Sum256(fmt.Append(nil, *seed, c))
		return sum[:]
	}

	byFault := make([][]sweepCase, len(faults))
	for i, fault := range faults {
		cases := map[sweepCase]bool{} // a package can have several functions called init
		for _, f := range functions {
			if called[f.Name] && (fault != tripwire.Error || f.ReturnsError) {
				cases[sweepCase{role: of, fault: fault, function: f.Name, nodes: *nodeCount, clients: clientsFor(f.Name)}] = true
			}
		}
		byFault[i] = slices.SortedFunc(maps.Keys(cases), func(a, b sweepCase) int { return bytes.Compare(rank(a), rank(b)) })
	}

	var all []sweepCase
	for turn := range len(called) {
		for _, cases := range byFault {
			if turn < len(cases) {
				all = append(all, cases[turn])
			}
		}
	}
	return all
}

// runAll runs the wanted cases of queues. A case whose function wasn't called is replaced by the next of its queue.
func runAll(t *testing.T, r runner, queues []*queue) (outcomes []*outcome) {
	var mu sync.Mutex // guards the queues and outcomes
	next := func() (*queue, sweepCase) {
		mu.Lock()
		defer mu.Unlock()
		for _, q := range queues {
			if q.wanted > 0 && len(q.cases) > 0 {
				c := q.cases[0]
				c.clients = cmp.Or(*clientCount, c.clients)
				q.cases = q.cases[1:]
				q.wanted--
				return q, c
			}
		}
		return nil, sweepCase{}
	}

	var workers sync.WaitGroup
	for worker := range *atOnce {
		workers.Go(func() {
			// Starting a cluster takes most of a case's processor time, so the workers don't do it together.
			time.Sleep(time.Duration(worker) * 5 * time.Second / time.Duration(*atOnce))
			for q, c := next(); q != nil; q, c = next() {
				o := r.run(t, c, c.promised())
				mu.Lock()
				outcomes = append(outcomes, o)
				if !o.wasHit() && !o.hasFailed() {
					q.wanted++
				}
				fmt.Printf("%4d %v\n", len(outcomes), o)
				mu.Unlock()
			}
		})
	}
	workers.Wait()
	return outcomes
}

func printSummary(outcomes []*outcome) {
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "\nrole\tfault\tpassed\tfailed\tnot hit\twith elections\tmost elections\tlongest write\t")
	for _, of := range roles {
		for _, fault := range faults {
			var passed, failed, notHit, withElections, mostElections int
			var longestWrite time.Duration
			for _, o := range outcomes {
				switch {
				case o.role != of || o.fault != fault:
					continue
				case o.hasFailed():
					failed++
				case o.wasHit():
					passed++
				default:
					notHit++
				}
				withElections += min(1, o.elections)
				mostElections = max(mostElections, o.elections)
				longestWrite = max(longestWrite, o.longestWrite)
			}
			fmt.Fprintf(table, "%s\t%s\t%d\t%d\t%d\t%d\t%d\t%.2fs\t\n",
				of, fault, passed, failed, notHit, withElections, mostElections, longestWrite.Seconds())
		}
	}
	_ = table.Flush() // nobody could read an error about standard output
}

// processorTime returns the processor time that this process and its finished children have used.
func processorTime() (total time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var usage syscall.Rusage
		_ = syscall.Getrusage(who, &usage) // it fails only for wrong arguments
		total += time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	return total
}
