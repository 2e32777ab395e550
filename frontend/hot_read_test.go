package frontend

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// aheadBy makes a node claim to have applied that many more entries than it has.
func aheadBy(entries int) func(*cluster.QueryReply) {
	return func(reply *cluster.QueryReply) { reply.Applied += uint64(entries) }
}

// answerAtDifferentIndexes makes it look as if the data changed between the nodes' answers to the matching queries.
func (h *harness) answerAtDifferentIndexes(matches func(*cluster.Query) bool) {
	for i, n := range h.fake.nodes {
		var hasMatched atomic.Bool
		h.fake.setLies(n, lies{
			answer: func(query *cluster.Query, answer *cluster.Answer) {
				time.Sleep(time.Millisecond) // concurrent requests arrive meanwhile
				if hasMatched.Store(matches(query)); matches(query) {
					answer.Version += uint64(i)
				}
			},
			query: func(reply *cluster.QueryReply) {
				if hasMatched.Load() {
					aheadBy(i)(reply)
				}
			},
		})
	}
}

// isAtAnyIndex reports whether each node answers query at whatever index it has reached. If such answers differ, the
// front end retries with a query for which the nodes "meet": they all wait for the same index.
func isAtAnyIndex(query *cluster.Query) bool { return !query.Kind.Meets() }

// Peek reads an event without a record in the city logs, and never waits for a common index. If the nodes answer for
// different versions, it finds the event by browsing for its ID.
func TestPeekStaysOutOfTheLogs(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.mustSucceed(book(1, 1), immediately)
		event := h.mustSucceed(getEvent(1), immediately).Result.Event
		page := cluster.AppendResults(nil, []dems.Result{{Events: []dems.EventView{event}}}) // the fake nodes cannot compute pages
		time.Sleep(time.Second)                                                              // the last node has answered

		for _, drift := range []uint64{0, 1} { // by how many entries each node seems to be ahead of the previous one
			for i, n := range h.fake.nodes {
				h.fake.setLies(n, lies{query: aheadBy(int(drift) * i), answer: func(query *cluster.Query, answer *cluster.Answer) {
					switch {
					case query.Log:
						t.Error("a node is asked to record the read")
					case query.Kind == cluster.OperationQuery:
						answer.Version += drift * uint64(i)
					case query.Kind == cluster.BrowseQuery && drift > 0 && query.Browse.ID == event.Key.ID:
						*answer = cluster.Answer{Version: 1, Result: page}
					}
				}})
			}

			result, err := h.core.Peek(h.t.Context(), getEvent(1))
			if err != nil || result.Event.Available() != 4 { // one of 5 seats is booked
				t.Errorf("drift %d: %+v, %v", drift, result.Event, err)
			}
		}

		if retried := counterValue(t, h.core.metrics.Ordered); retried != 0 {
			t.Errorf("%v reads were retried at a common index", retried)
		}
	})
}

// An event changes so fast that no two nodes answer for the same version, so the nodes meet at an index. The first
// client's request starts one read, and all other requests share the next.
func TestPollsShareAReadAtACommonIndex(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		const clients = 50
		h.mustSucceed(addEvent(1, 5), immediately)
		h.mustSucceed(book(1, 1), immediately)
		h.answerAtDifferentIndexes(isAtAnyIndex)

		var reading sync.WaitGroup
		for range clients {
			reading.Go(func() { h.wantEvent(h.mustSucceed(getEvent(1), time.Second), seatCount{capacity: 5, booked: 1}) })
		}
		reading.Wait()

		if retried := counterValue(t, h.core.metrics.Ordered); retried != 2 {
			t.Errorf("%v reads of %d clients were retried at a common index, want 2", retried, clients)
		}
	})
}
