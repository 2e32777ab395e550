package frontend

import (
	"sync"
	"testing"
	"time"

	"dems/cluster"
)

// An event changes so fast that no two nodes answer for the same version, so its reads enter the log. The first poll
// begins one read, and all others share the next.
func TestPollsShareAnOrderedRead(t *testing.T) {
	ready(t, 3, func(h *harness) {
		const polls = 50
		h.must(addEvent(1, 5), 0)
		h.must(book(1, 1), 0)
		for i, n := range h.w.nodes {
			h.w.setLies(n, lies{answer: func(_ *cluster.Query, answer *cluster.Answer) {
				time.Sleep(time.Millisecond) // all polls come meanwhile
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
