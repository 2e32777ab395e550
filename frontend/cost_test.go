package frontend

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/cost"
	"dems/frontend/internal/reads"
)

// manyBookings is enough bookings to make reading a schedule a long read. A front end first sends a read as a brief
// query (Query.Brief). If that is too much work, the nodes decline it, and the front end sends it again as a long read.
const manyBookings = 300

// bookMany gives customer 1 a long schedule.
func (h *harness) bookMany() {
	var commands []dems.Command
	for event := range manyBookings {
		commands = append(commands, addEvent(event, 5), book(1, event))
	}
	if _, _, err := h.doStream(commands...); err != nil {
		h.t.Fatal(err)
	}
}

func (h *harness) allLie(l lies) {
	for _, n := range h.fake.nodes {
		h.fake.setLies(n, l)
	}
}

// Reading a schedule takes the nodes longer than reads.ReadTimeout. Other reads do not wait for it, and it does not go
// through the log.
func TestLongReadDelaysNoOther(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.bookMany()
		h.allLie(lies{answer: func(_ *cluster.Query, answer *cluster.Answer) {
			if len(answer.Result) > manyBookings { // only the long schedule has that many bytes
				time.Sleep(2 * reads.ReadTimeout)
			}
		}})

		length, long := h.fake.logLength(), h.doInBackground(schedule(1))
		synctest.Wait()
		h.wantEvent(h.mustSucceed(getEvent(1), immediately), seatCount{capacity: 5, booked: 1})
		equal(t, 0, len(h.mustSucceed(schedule(2), immediately).Result.Bookings))

		equal(t, manyBookings, len(h.awaitSuccess(long, 2*reads.ReadTimeout).Result.Bookings))
		equal(t, length, h.fake.logLength())
	})
}

func TestCallersWhoGiveUpDoNotPileLongReadsUp(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.bookMany()
		var working atomic.Int32
		h.allLie(lies{answer: func(q *cluster.Query, _ *cluster.Answer) {
			if !q.Brief {
				if count := working.Add(1); count > 3 { // one for each node
					h.t.Errorf("three nodes work on %d long answers for one caller", count)
				}
				time.Sleep(100 * time.Millisecond)
				working.Add(-1)
			}
		}})

		for range 10 {
			ctx, cancel := context.WithTimeout(h.t.Context(), 10*time.Millisecond)
			_, _ = h.core.Read(ctx, schedule(1)) // it may succeed all the same
			cancel()
			synctest.Wait()
		}
	})
}

func TestLongReadsNeverEnterTheLog(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.bookMany()
		length := h.fake.logLength()

		results, _, err := h.doStream(slices.Repeat([]dems.Command{schedule(1)}, 3)...)
		if err != nil || len(results[2].Bookings) != manyBookings || h.fake.logLength() != length {
			t.Errorf("a stream: %v, and the log has %d more entries", err, h.fake.logLength()-length)
		}

		// To agree on an index, the nodes answer at the end of a period of time, which the front end doubles with each
		// attempt. Here the first attempts fail, and the read still stays out of the log.
		h.answerAtDifferentIndexes(func(q *cluster.Query) bool { return q.Period < 100*time.Millisecond })
		equal(t, manyBookings, len(h.mustSucceed(schedule(1), time.Second).Result.Bookings))
		equal(t, length, h.fake.logLength())
	})
}

// With cost.Briefly, a read that is too much work fails instead of becoming a long read. Customer 2 has no bookings.
func TestBriefReadEndsWhereItWouldBeLong(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.bookMany()
		for customer, want := range map[int]error{1: cost.ErrLong, 2: nil} {
			if _, err := h.core.Read(cost.Briefly(h.t.Context()), schedule(customer)); !errors.Is(err, want) {
				t.Errorf("customer %d: %v, want %v", customer, err, want)
			}
		}
	})
}

func TestOneNodeCannotMakeAReadLong(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setLies(h.node(1), lies{answer: func(_ *cluster.Query, answer *cluster.Answer) {
			*answer = cluster.Answer{Declined: cluster.DeclinedLong}
		}})

		reply, err := h.core.Read(cost.Briefly(h.t.Context()), getEvent(1))
		if err != nil {
			t.Fatal(err)
		}
		h.wantEvent(reply, seatCount{capacity: 5})
	})
}

// Callers that arrive while a read is in progress share the next one, so they see what was booked before they arrived.
func TestEqualReadsShareALaterOne(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		const callers = 100
		h.mustSucceed(addEvent(1, 5), immediately)

		var asked []int // how many callers share each query that one node has received
		slow := func(*cluster.Query, *cluster.Answer) { time.Sleep(50 * time.Millisecond) }
		h.allLie(lies{answer: slow})
		h.fake.setLies(h.node(1), lies{answer: slow, refuse: func(batch *cluster.QueryBatch) error {
			for _, q := range batch.Queries {
				if q.Command.Op == dems.GetEvent {
					asked = append(asked, 1+q.Sharers)
				}
			}
			return nil
		}})

		first := h.doInBackground(getEvent(1))
		synctest.Wait()
		h.mustSucceed(book(1, 1), immediately)

		// The caller that starts the next read gives up, and the others still get its result.
		impatient, cancel := context.WithTimeout(h.t.Context(), time.Millisecond)
		defer cancel()
		var reading sync.WaitGroup
		reading.Go(func() {
			_, err := h.core.Read(impatient, getEvent(1))
			equal(t, dems.Unavailable, dems.CodeOf(err))
		})
		synctest.Wait()
		for range callers {
			reading.Go(func() { h.wantEvent(h.mustSucceed(getEvent(1), time.Second), seatCount{capacity: 5, booked: 1}) })
		}

		h.wantEvent(h.awaitSuccess(first, time.Second), seatCount{capacity: 5})
		reading.Wait()
		// The first query was for one caller. The second was for all the others, without the one that gave up.
		h.fake.change(func() { equal(t, []int{1, callers}, asked) })
	})
}
