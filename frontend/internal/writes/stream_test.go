package writes

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
)

// A batch always fits into an entry, and streams share its room evenly after the single requests.
func TestBatchesFit(t *testing.T) {
	long := dems.NewPatch(dems.Details{Description: strings.Repeat("🎫", dems.MaxDescriptionCharacters)}) // 4 bytes per character
	for seed := range uint64(60) {
		random := rand.New(rand.NewPCG(seed, 0))
		command := addEvent(1, 1)
		if seed%2 == 0 {
			command.Patch = long
		}

		q := &queue{filled: wait.NewSignal()}
		streams := 1 + random.IntN(5)
		for range streams {
			q.add(requestOf(slices.Repeat([]dems.Command{command}, cluster.MaxStreamCommands)...))
		}
		for range random.IntN(1 << random.IntN(11)) { // up to about 1000 single requests, but usually few
			q.add(requestOf(command))
		}

		limit := []int{cluster.MaxBatchCommands, cluster.MaxStreamCommands}[random.IntN(2)]
		taken := q.take(cluster.MaxBatchCommands)
		fitStreams(taken, limit)

		commands := commandsOf(taken)
		batch := cluster.Batch{Session: 1, Number: 1, Commands: commands}
		entry := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: batch})
		if _, err := cluster.DecodeEntry(entry); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if want := min(limit, cluster.MaxBatchBytes/cluster.CommandBytes(&command)); len(commands) != want {
			t.Errorf("seed %d: %d commands, want %d", seed, len(commands), want)
		}

		last := taken[len(taken)-streams:]
		for _, r := range last {
			if !r.isStream || len(last[0].commands)-len(r.commands) > 1 {
				t.Errorf("seed %d: a request at the end has %d commands, another %d",
					seed, len(r.commands), len(last[0].commands))
			}
		}
	}
}

// Large batches would keep single requests waiting.
func TestBatchesAreSmallBesideSingleRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &session{}
		stream, single := requestOf(book(1, 1), book(2, 1)), requestOf(book(3, 1))

		equal(t, cluster.MaxStreamCommands, s.batchLimit([]*request{stream}))
		equal(t, cluster.MaxBatchCommands, s.batchLimit([]*request{stream, single}))
		equal(t, cluster.MaxBatchCommands, s.batchLimit([]*request{stream})) // the single request is still recent
		time.Sleep(singlesTimeout)
		equal(t, cluster.MaxStreamCommands, s.batchLimit([]*request{stream}))
	})
}

// Every node keeps the results of the last batches in its state, so reads stay out of them.
func TestOnlyWritesAreBatchable(t *testing.T) {
	// Batchable counts the commands before the first read: both, or only the booking.
	for op, want := range map[dems.Op]int{dems.CancelEvent: 2, dems.GetEvent: 1, dems.ListBookings: 1} {
		if got := Batchable([]dems.Command{book(1, 1), {Op: op}}, cluster.MaxLevel); got != want {
			t.Errorf("%s after a booking: got %d commands, want %d", op, got, want)
		}
	}
}

func TestPlanHasABatchToItself(t *testing.T) {
	other, plan := addEvent(1, 1), addEvent(1, 1)
	plan.Op, plan.Plan = dems.PutPlan, &dems.Plan{ID: "TOR:main"}

	q := &queue{filled: wait.NewSignal()}
	for _, commands := range [][]dems.Command{{other}, {other, other, plan}, {plan, other}, {plan}, {other}} {
		q.add(requestOf(commands...))
	}

	// A stream is cut off where its next command does not fit, and its caller would send the rest again. So the second
	// request loses its plan, and the third loses what follows its plan.
	for i, want := range [][]dems.Command{{other, other, other}, {plan}, {plan}, {other}} {
		taken := q.take(cluster.MaxBatchCommands)
		fitStreams(taken, cluster.MaxBatchCommands)
		if got := commandsOf(taken); !slices.Equal(got, want) {
			t.Errorf("batch %d is %v", i, got)
		}
	}
}

// Some short commands cause much work. A batch therefore has limits on lists of blocked seats, on seats, and on order
// items.
func TestWorkOfABatchIsBounded(t *testing.T) {
	const offered = 365 // more commands than any of these limits allows, but fewer than MaxBatchCommands
	blocking, party := addEvent(1, 1), book(1, 1)
	blocking.Patch = dems.NewPatch(dems.Details{Blocked: dems.NewPlaceList("Stalls/A/1-500")})
	party.Seats = dems.MaxSeats
	cart := dems.Command{Op: dems.PutOrder, Items: new(slices.Repeat([]dems.Item{{Seats: 1}}, dems.MaxOrderItems))}

	for want, command := range map[int]dems.Command{
		maxBatchBlockings: blocking, maxBatchSeats / dems.MaxSeats: party, maxBatchItems / dems.MaxOrderItems: cart,
	} {
		singles, stream := &queue{filled: wait.NewSignal()}, requestOf(slices.Repeat([]dems.Command{command}, offered)...)
		for range offered {
			singles.add(requestOf(command))
		}
		equal(t, want, len(singles.take(cluster.MaxBatchCommands)))

		fitStreams([]*request{stream}, cluster.MaxStreamCommands)
		equal(t, want, len(stream.commands))
	}
}

func TestBatchableStopsAtACommandThatNeedsAHigherLevel(t *testing.T) {
	order := dems.Command{Op: dems.PutOrder}
	needed := cluster.LevelOfCommand(&order)
	commands := []dems.Command{book(1, 1), book(2, 1), order, book(3, 1)}
	equal(t, 2, Batchable(commands, needed-1))
	equal(t, 4, Batchable(commands, needed))
}
