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
	"dems/test/testscale"
)

// doStream executes commands as a batch stream until one fails. It also returns how many calls of DoSome that took. A
// batch stream is a sequence of commands that one client wants executed in order; in the API, each is one line.
func (h *harness) doStream(commands ...dems.Command) (results []dems.Result, calls int, err error) {
	for len(results) < len(commands) && err == nil {
		ctx, cancel := context.WithTimeout(context.Background(), requestDeadline)
		var replies Replies
		replies, err = h.core.DoSome(ctx, commands[len(results):])
		cancel()

		results = append(results, replies.Results...)
		calls++
	}
	return results, calls, err
}

func cancelling(customer, event int) dems.Command {
	command := book(customer, event)
	command.Op = dems.CancelEvent
	return command
}

// scripted is one line of a batch stream, with its expected result.
type scripted struct {
	command dems.Command
	code    dems.Code
	booked  int // seats afterwards
}

// script returns lines about an event with three seats, whose answers depend on their order.
func script(random *rand.Rand, event, length int) []scripted {
	lines := []scripted{{command: addEvent(event, 3)}}
	booked := map[int]bool{}
	for len(lines) < length {
		customer := random.IntN(5)
		next := scripted{command: book(customer, event)}
		switch kind := random.IntN(10); { // 10% reads, 40% cancellations, 50% bookings
		case kind == 0:
			next.command = getEvent(event)
		case kind < 5:
			next.command = cancelling(customer, event)
			if !booked[customer] {
				next.code = dems.NotBooked
			}
			delete(booked, customer)
		case booked[customer]:
			next.code = dems.AlreadyBooked
		case len(booked) == 3:
			next.code = dems.EventFull
		default:
			booked[customer] = true
		}

		next.booked = len(booked)
		lines = append(lines, next)
	}

	for i := range lines {
		lines[i].command.Key = fmt.Sprint(event, "-", i)
	}
	return lines
}

// stream sends lines in pieces of random size and with random timeouts, and resumes at a random front end.
func (s *simulation) stream(random *rand.Rand, lines []scripted) {
	var sequence uint64
	maybeApplied := 0 // lines before it may have been applied without an answer
	for done := 0; done < len(lines); {
		var commands []dems.Command
		// The shifts spread the sizes from 1 to 1024 lines, and the timeouts from 1 ms to 2 s, favouring small ones.
		for _, line := range lines[done:min(done+1+random.IntN(1<<random.IntN(11)), len(lines))] {
			commands = append(commands, line.command)
		}

		ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond<<random.IntN(12))
		replies, err := s.cores[random.IntN(len(s.cores))].DoSome(ctx, commands)
		cancel()
		if err != nil && dems.CodeOf(err) != dems.Unavailable {
			maybeApplied = max(maybeApplied, done+len(commands))
		}

		for _, got := range replies.Results {
			want := &lines[done]
			isRead := !want.command.Op.Mutates()
			switch {
			case got.Code != want.code,
				got.Replayed && done >= maybeApplied, // only a line that may have been applied can have a stored result
				// A read before maybeApplied may already see the effects of later lines.
				isRead && done >= maybeApplied && int(got.Event.Booked) != want.booked,
				!isRead && got.Sequence < sequence: // writes take effect in order
				s.t.Errorf("line %d after sequence %d: got %+v, want %+v", done, sequence, got, want)
				return
			case !isRead:
				sequence = got.Sequence
			}
			done++
		}
		time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond)
	}
}

// Streams compete for batches while nodes fail and lie, sessions are lost, and clients give up at any moment. Every
// line takes effect once and in order, and a line that failed with Unavailable has no effect.
func TestStreamsKeepTheirOrder(t *testing.T) {
	for seed := range testscale.Of[uint64](6, 30) {
		synctest.Test(t, func(t *testing.T) {
			h := &harness{t: t, fake: newFakeCluster(t, threeOrFiveNodes(seed))}
			defer h.stop()
			h.fake.delayBy(rand.New(rand.NewPCG(seed, 1)), 3*time.Millisecond)
			h.core = h.start("fe1")
			s := &simulation{
				harness: h, random: rand.New(rand.NewPCG(seed, 2)), cores: []*Core{h.core, h.start("fe2")},
				forgetsSessions: seed%3 == 0, liars: map[cluster.NodeID]bool{},
			}

			ctx, stop := context.WithCancel(context.Background())
			var faults, clients sync.WaitGroup
			h.awaitReady(s.cores[0])
			h.awaitReady(s.cores[1])
			faults.Go(func() { s.injectFaults(ctx) })

			var scripts [3][]scripted
			for event := range scripts {
				random := rand.New(rand.NewPCG(seed, uint64(10+event)))
				scripts[event] = script(random, event, 1200)
				clients.Go(func() { s.stream(random, scripts[event]) })
			}
			clients.Wait()
			stop()
			faults.Wait()

			for event, lines := range scripts {
				h.wantEvent(h.mustSucceed(getEvent(event), requestDeadline), seatCount{capacity: 3, booked: uint32(lines[len(lines)-1].booked)})
			}
		})
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

// The nodes skip the rest of a batch whose results are too large. The stream continues with the first skipped line.
func TestStreamGoesOnAfterLargeResults(t *testing.T) {
	withReadyFrontEnd(t, 1, func(h *harness) {
		const guests, repeats = 9000, 150 // this many results of a removal, each listing all guests, exceed 16 MiB
		commands := []dems.Command{addEvent(1, guests), addEvent(2, 1)}
		for guest := range guests {
			commands = append(commands, book(guest, 1))
		}
		if _, _, err := h.doStream(commands...); err != nil {
			t.Fatal(err)
		}

		removal := getEvent(1)
		removal.Op, removal.Bookings = dems.RemoveEvent, dems.CancelBookings
		// The removal is executed once. Its key makes each repetition return the same large result.
		commands = append(slices.Repeat([]dems.Command{withKey(removal, "once")}, repeats), book(2, 2))
		results, calls, err := h.doStream(commands...)
		if err != nil || calls != 2 {
			t.Fatalf("%d calls, %v", calls, err)
		}
		equal(t, guests, len(results[repeats-1].Affected))
		equal(t, dems.Booked, results[repeats].Outcome)
	})
}

// While the nodes are short of space, each line is checked against the state that the earlier lines have left.
func TestStreamOnNearlyFullNodes(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		_, _, _ = h.doStream(addEvent(1, 5), addEvent(2, 5), book(1, 1))
		full := lies{status: func(status *cluster.NodeStatus) { status.Short = "disk" }}
		h.fake.setLies(h.node(2), full)
		h.fake.setLies(h.node(3), full)
		waitForPolls()

		removal := addEvent(2, 0)
		removal.Op = dems.RemoveEvent
		// The first addEvent only updates event 2. After the removal, the second would create it, so the stream stops
		// there.
		results, _, err := h.doStream(addEvent(2, 6), removal, getEvent(2), addEvent(2, 7), cancelling(1, 1))

		equal(t, dems.Unavailable, dems.CodeOf(err))
		equal(t, 3, len(results))
		equal(t, dems.EventNotFound, results[2].Code)
		h.wantEvent(h.mustSucceed(getEvent(1), immediately), seatCount{capacity: 5, booked: 1})
	})
}

// Reads that return lists are executed alone, and see the lines before them.
func TestStreamReadsLists(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		results, _, err := h.doStream(addEvent(1, 5), listEvents(), addEvent(2, 5), listEvents())
		if err != nil {
			t.Fatal(err)
		}
		equal(t, []int{1, 2}, []int{len(results[1].Events), len(results[3].Events)})
		h.wantTimesExecuted(listEvents(), 0)
	})
}

// If one line has no majority, the stream gets the results before it and no later one.
func TestStreamEndsWhereNoMajorityIs(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		for number := 1; number <= 2; number++ {
			h.fake.setLies(h.node(number), lies{results: func(command int, result *dems.Result) {
				// n1 is outvoted on command 0, and n2 on command 1. On command 2, all three nodes differ.
				if command == 2 || command == number-1 {
					result.Event.Capacity += uint32(number)
				}
			}})
		}

		results, _, err := h.doStream(addEvent(1, 5), addEvent(2, 6), addEvent(3, 7), addEvent(4, 8))
		equal(t, dems.NoMajority, dems.CodeOf(err))
		equal(t, 2, len(results))
		equal(t, []uint32{5, 6}, []uint32{results[0].Event.Capacity, results[1].Event.Capacity})
	})
}

// A read that triggers a bug would stop every node if it were in the log. So the stream's batch ends before it.
func TestFailingReadOfAStreamStaysOutOfTheLog(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.allLie(lies{answer: func(query *cluster.Query, answer *cluster.Answer) {
			if query.Command.Op == dems.GetEvent {
				*answer = cluster.Answer{} // this is how a node reports that a read has triggered a bug
			}
		}})

		results, _, err := h.doStream(book(1, 1), getEvent(1), book(2, 1))
		equal(t, 1, len(results))
		equal(t, dems.Internal, dems.CodeOf(err))
		h.wantTimesExecuted(book(1, 1), 1)
		h.wantTimesExecuted(book(2, 1), 0)
	})
}
