package simulation

import (
	"flag"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
)

// defaultSeeds is how many seeds "make test-full" plays.
const defaultSeeds = 20

// The flags replay one seed with its whole trace, and play more seeds than usual: go test
// ./test/simulation -args -seed 7.
var (
	replayed = flag.Int64("seed", -1, "play this seed alone and print its trace")
	nodes    = flag.Int("nodes", 0, "with -seed: how many nodes there are (default: the seed decides)")
	wrong    = flag.Int("wrong", 0, "with -seed: how many nodes become wrong at once, while nothing else fails")
	seeds    = flag.Int("seeds", defaultSeeds, "how many seeds are played")
	many     = flag.Int("many", 1, "how many seeds of each kind TestManyWrong and TestRaiseUnderFaults play")
	level    slog.Level
)

func TestMain(m *testing.M) {
	flag.TextVar(&level, "level", slog.LevelInfo, "with -seed: the least level of the lines in the trace")
	if _, err := os.Stat("/dev/shm"); err == nil { // data folders in memory, where a sync costs nothing
		if err := os.Setenv("TMPDIR", "/dev/shm"); err != nil {
			panic(err)
		}
	}
	go stopRunaway()
	os.Exit(m.Run())
}

// kill ends a node like SIGKILL.
func (s *simulation) kill(id cluster.NodeID) { s.stop(id, true) }

// playOne plays the seed that -seed names, and prints its trace.
func playOne(t *testing.T) {
	outcome := Run(t, Options{Seed: uint64(*replayed), Nodes: *nodes, Wrong: *wrong, Level: level})
	fmt.Print(outcome.Trace)
	if outcome.Err != nil {
		t.Fatal(outcome.Err)
	}
}

// commonEvents and rareEvents are fragments of log lines. TestSeeds counts the traces that contain each one, to check
// that the random runs still reach these situations. To see what one means, search the code for it. A common one occurs
// in at least a tenth of the seeds, and in the default seeds however goroutines are scheduled.
var commonEvents = []string{
	"verdict given", "handing leadership over", "step=add-voter", `to="replace`, "installed a snapshot from the leader",
	"failed to persist snapshot", "a node lies", "a front end accuses", "some folders are lost", "The level is raised",
	"It has joined", "It moves to", "It is removed", beginsWithOldData, "oldLevel=1", laggingOldData,
	"Its addition is withdrawn", "a removed node has ended", "a node's clock is wrong", "a front end's clock is wrong",
	"a line of a stream is replayed", "a segment is damaged", "city logs are rotated", "reason=expired",
	"reason=sales_closed", "reason=event_removed", "reason=waitlist outcome=booked", "reason=waitlist outcome=held",
	"an operator makes mistakes", "The leader has not changed", `" on=fe1 depth=4`,
	"an event with seats is rescheduled", "moves to the same title", "an own customer is at the monthly limit",
	"monthlyLimit=0", "monthlyLimit=null", shopIsOpen, takenPlace, seatedParty, passedOn,
	guestReturns, openedList, exchangedPlaces, passedCart, "a check has not confirmed",
	deposalMessage, "sales resume despite a faulty leader", "crashes after a deposal", "a slandered leader stays",
	"a node complains falsely", "a leader turns faulty among the faults", "refuse to time garbage",
	"refuse to time batches of another front end", "refuse to time batches from the future", "refuse to time stamped",
	"refuse to time entries that are not its own", "time replayed and stale batches", "time batches of an unknown session",
	"time a flood of batches",
}

var rareEvents = []string{
	"a node is released", "the founding is interrupted", "most folders are lost", "an answer is lost", "the MTU falls",
	"oldLevel=2", "oldLevel=3", "oldLevel=4", "oldLevel=5", "oldLevel=6", "oldLevel=7", "oldLevel=8", "oldLevel=9",
	crashDuringRaise, cutDuringRaise, outageDuringRaise, absentDuringRaise,
	"this node is being removed", "is added as", "is renamed to", "one node is left", "a front end wakes",
	"nodes are exchanged", "a stream is interrupted", "a consumer begins with an export", "is trimmed",
	"copies of the folders are started", "an address changes hands", "most folders return", "some folders return",
	"acknowledged entries are lost", "the servers are far apart", "a disk is slow among", "all disks are slow among",
	"the leader's disk turns slow", "all disks turn slow", "moves to a named target", "reason=order outcome=left",
	"reason=too_many_seats", "reason=unknown_category", movedPlaces, codesAfterReturn, archivedTickets, shortenedOrder,
	notOver, endedSales, listedGuest, lateScan, otherCheckIn, foundContact,
	"a command meets a bug", "key=" + hangKey, "key=" + falseHangKey,
	"a leader drops", "a leader rejects", "a leader delays", "a leader holds up", "a leader damages", "among=bookings",
	"among=orders", `among="every third batch"`, "among=registrations", `among="time entries"`, "among=verdicts",
	"the new leader crashes", "a complainer crashes", "the deposed leader crashes", "the next leader is faulty, too",
}

// TestSeeds plays many seeds, or the one that is given.
func TestSeeds(t *testing.T) {
	if *replayed >= 0 {
		playOne(t)
		return
	}
	var mu sync.Mutex
	var longest time.Duration
	answers, happened := 0, make(map[string]int)
	t.Run("seeds", func(t *testing.T) {
		for seed := range *seeds {
			play(t, Options{Seed: uint64(seed)}, func(outcome *Outcome) {
				mu.Lock()
				defer mu.Unlock()
				longest = max(longest, outcome.Recovery)
				answers += outcome.Answers
				for _, event := range slices.Concat(commonEvents, rareEvents, orderCases) {
					if strings.Contains(outcome.Trace, event) {
						happened[event]++
					}
				}
			})
		}
	})
	t.Logf("%d seeds, %d answers, longest recovery %v, seeds with %v", *seeds, answers, longest, happened)
	for _, event := range slices.Concat(commonEvents, orderCases) {
		if *seeds >= defaultSeeds && happened[event] == 0 {
			t.Errorf("none of %d seeds has %q", *seeds, event)
		}
	}
	// With enough seeds for statistics, every situation must occur in 2% of them.
	for _, event := range slices.Concat(commonEvents, rareEvents) {
		if *seeds >= 100 && happened[event] < *seeds/50 {
			t.Errorf("%d of %d seeds have %q", happened[event], *seeds, event)
		}
	}
	// Each situation with orders must occur in more than half of the seeds that sell orders.
	for _, name := range orderCases {
		if *seeds >= 100 && 2*happened[name] <= happened[shopIsOpen] {
			t.Errorf("%d of %d seeds with a shop have %q", happened[name], happened[shopIsOpen], name)
		}
	}
}

// TestAttacks tries every attack of a hostile front end and a hostile node on every node of a
// healthy cluster.
func TestAttacks(t *testing.T) {
	for _, name := range attackNames() {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSimulation(t, Options{Nodes: 3}, slog.DiscardHandler)
				for _, id := range s.IDs() {
					s.StartNode(id)
				}
				if err := s.awaitHealth(t.Context(), startTimeout); err != nil {
					t.Fatal(err)
				}
				if err := s.probe(t.Context()); err != nil {
					t.Fatal(err)
				}
				for _, id := range s.IDs() {
					s.hostile.attack(t.Context(), name, id)
				}
				if err := s.history.found(); err != nil {
					t.Error(err)
				}
				for _, id := range s.running() {
					s.kill(id)
				}
			})
		})
	}
}

// Several nodes become wrong at once: a majority, or the largest minority of five.
func TestManyWrong(t *testing.T) {
	for _, options := range []Options{{Nodes: 3, Wrong: 2}, {Nodes: 5, Wrong: 2}, {Nodes: 5, Wrong: 3}} {
		t.Run(fmt.Sprintf("%d of %d", options.Wrong, options.Nodes), func(t *testing.T) {
			for seed := range *many {
				options.Seed = uint64(seed)
				play(t, options, nil)
			}
		})
	}
}

// play plays a seed in parallel with others. A failure names the command that repeats it.
func play(t *testing.T, options Options, then func(*Outcome)) {
	t.Run(fmt.Sprint(options.Seed), func(t *testing.T) {
		t.Parallel()
		playing.Store(options, nil)
		defer playing.Delete(options)

		outcome := Run(t, options)
		if outcome.Err != nil {
			fmt.Print(outcome.Trace) // all of it: the failure may not show again
			t.Errorf("%v; go test -v -run TestSeeds ./test/simulation -args -seed %d -nodes %d -wrong %d",
				outcome.Err, options.Seed, options.Nodes, options.Wrong)
		}
		if then != nil {
			then(&outcome)
		}
	})
}
