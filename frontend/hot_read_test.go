package frontend

import (
	"sync"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// Peek finds an event whether or not the nodes answer for the same version, and nothing is ordered or recorded.
func TestPeekStaysOutOfTheLogs(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.must(addEvent(1, 5), 0)
		h.must(book(1, 1), 0)
		event := h.must(getEvent(1), 0).Result.Event
		page := cluster.AppendResults(nil, []dems.Result{{Events: []dems.EventView{event}}}) // the fake nodes cannot compute pages
		time.Sleep(time.Second)                                                              // the last node has answered

		for _, drift := range []uint64{0, 1} {
			for i, n := range h.w.nodes {
				h.w.setLies(n, lies{answer: func(query *cluster.Query, answer *cluster.Answer) {
					switch {
					case query.Log:
						t.Error("a node is asked to record the read")
					case query.Kind == cluster.OperationQuery:
						answer.Version += drift * uint64(i)
					case query.Kind == cluster.BrowseQuery && drift > 0 && query.Browse.From == event.Key.ID.Date:
						*answer = cluster.Answer{Version: 1, Result: page}
					}
				}})
			}

			result, err := h.core.Peek(h.t.Context(), getEvent(1))
			if err != nil || result.Event.Available() != 4 {
				t.Errorf("drift %d: %+v, %v", drift, result.Event, err)
			}
		}

		if ordered := counterValue(t, h.core.metrics.Ordered); ordered != 0 {
			t.Errorf("%v reads were ordered", ordered)
		}
	})
}

// An event changes so fast that no two nodes answer for the same version, so its reads go through the log. The first
// client's request starts one read, and all other requests share the next.
func TestPollsShareAnOrderedRead(t *testing.T) {
	ready(t, 3, func(h *harness) {
		const polls = 50
		h.must(addEvent(1, 5), 0)
		h.must(book(1, 1), 0)
		for i, n := range h.w.nodes {
			h.w.setLies(n, lies{answer: func(_ *cluster.Query, answer *cluster.Answer) {
				time.Sleep(time.Millisecond) // all requests arrive meanwhile
				answer.Version += uint64(i)
			}})
		}

		var polling sync.WaitGroup
		for range polls {
			polling.Go(func() { h.wantView(h.must(getEvent(1), time.Second), 5, 1) })
		}
		polling.Wait()

		if ordered := counterValue(t, h.core.metrics.Ordered); ordered != 2 {
			t.Errorf("%v of %d polls were ordered, want 2", ordered, polls)
		}
	})
}
