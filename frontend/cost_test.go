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

// manyBookings is enough bookings to make reading a schedule a long read.
const manyBookings = 300

// bookMany gives customer 1 a long schedule.
func (h *harness) bookMany() {
	var commands []dems.Command
	for event := range manyBookings {
		commands = append(commands, addEvent(event, 5), book(1, event))
	}
	if _, _, err := h.doAll(commands...); err != nil {
		h.t.Fatal(err)
	}
}

func (h *harness) allLie(l lies) {
	for _, n := range h.w.nodes {
		h.w.setLies(n, l)
	}
}

// Reading a schedule takes the nodes longer than reads.ReadTimeout. Other reads do not wait for it, and it does not go
// through the log.
func TestLongReadDelaysNoOther(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.bookMany()
		h.allLie(lies{answer: func(_ *cluster.Query, answer *cluster.Answer) {
			if len(answer.Result) > manyBookings {
				time.Sleep(2 * reads.ReadTimeout)
			}
		}})

		length, long := h.w.length(), h.background(schedule(1))
		synctest.Wait()
		h.wantView(h.must(getEvent(1), 0), 5, 1)
		equal(t, 0, len(h.must(schedule(2), 0).Result.Bookings))

		equal(t, manyBookings, len(h.await(long, 2*reads.ReadTimeout).Result.Bookings))
		equal(t, length, h.w.length())
	})
}

func TestCallersWhoGiveUpDoNotPileLongReadsUp(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.bookMany()
		var working atomic.Int32
		h.allLie(lies{answer: func(q *cluster.Query, _ *cluster.Answer) {
			if !q.Brief {
				if at := working.Add(1); at > 3 {
					h.t.Errorf("three nodes work on %d long answers for one caller", at)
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
	ready(t, 3, func(h *harness) {
		h.bookMany()
		length := h.w.length()

		results, _, err := h.doAll(slices.Repeat([]dems.Command{schedule(1)}, 3)...)
		if err != nil || len(results[2].Bookings) != manyBookings || h.w.length() != length {
			t.Errorf("a stream: %v, and the log has %d more entries", err, h.w.length()-length)
		}

		// The nodes answer for different indexes until the period in which they meet has become long enough.
		for i, n := range h.w.nodes {
			h.w.setLies(n, lies{answer: func(q *cluster.Query, answer *cluster.Answer) {
				if q.Period < 100*time.Millisecond {
					answer.Version += uint64(i)
				}
			}})
		}
		equal(t, manyBookings, len(h.must(schedule(1), time.Second).Result.Bookings))
		equal(t, length, h.w.length())
	})
}

func TestBriefReadEndsWhereItWouldBeLong(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.bookMany()
		for customer, want := range map[int]error{1: cost.ErrLong, 2: nil} {
			if _, err := h.core.Read(cost.Briefly(h.t.Context()), schedule(customer)); !errors.Is(err, want) {
				t.Errorf("customer %d: %v, want %v", customer, err, want)
			}
		}
	})
}

func TestOneNodeCannotMakeAReadLong(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.must(addEvent(1, 5), 0)
		for _, reason := range []cluster.Decline{cluster.DeclinedLong, cluster.DeclinedNew} {
			h.w.setLies(h.node(1), lies{answer: func(_ *cluster.Query, answer *cluster.Answer) {
				*answer = cluster.Answer{Declined: reason}
			}})

			reply, err := h.core.Read(cost.Briefly(h.t.Context()), getEvent(1))
			if err != nil {
				t.Fatal(err)
			}
			h.wantView(reply, 5, 0)
		}
	})
}

func TestPageOfAScheduleNeedsNewNodes(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.allLie(lies{answer: func(_ *cluster.Query, answer *cluster.Answer) {
			*answer = cluster.Answer{Declined: cluster.DeclinedNew}
		}})

		_, err := h.core.ReadSchedule(h.t.Context(), schedule(1), dems.EventKey{}, 10)
		equal(t, dems.UpgradeRequired, dems.CodeOf(err))
	})
}

// Callers that arrive while a read is in progress share the next one, so they see what was booked before they arrived.
func TestEqualReadsShareALaterOne(t *testing.T) {
	ready(t, 3, func(h *harness) {
		const callers = 100
		h.must(addEvent(1, 5), 0)

		var asked []int // how many callers share each query that one node has received
		slow := func(*cluster.Query, *cluster.Answer) { time.Sleep(50 * time.Millisecond) }
		h.allLie(lies{answer: slow})
		h.w.setLies(h.node(1), lies{answer: slow, refuse: func(batch *cluster.QueryBatch) error {
			for _, q := range batch.Queries {
				if q.Command.Op == dems.GetEvent {
					asked = append(asked, 1+q.Sharers)
				}
			}
			return nil
		}})

		first := h.background(getEvent(1))
		synctest.Wait()
		h.must(book(1, 1), 0)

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
			reading.Go(func() { h.wantView(h.must(getEvent(1), time.Second), 5, 1) })
		}

		h.wantView(h.await(first, time.Second), 5, 0)
		reading.Wait()
		h.w.change(func() { equal(t, []int{1, callers}, asked) })
	})
}
