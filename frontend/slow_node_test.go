package frontend

import (
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/reads"
)

// n1 and n2 are so far apart that they meet at an index only if the period is at least 100 ms.
func TestNodesMeetAgainWithoutWaitingForTheThird(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setReach(h.node(3), hanging)
		h.fake.setLies(h.node(2), lies{query: aheadBy(1), answer: func(query *cluster.Query, answer *cluster.Answer) {
			switch {
			case query.Brief:
				*answer = cluster.Answer{Declined: cluster.DeclinedLong}
			case query.Period < 100*time.Millisecond:
				answer.Version++
			}
		}})
		h.fake.setLies(h.node(1), lies{answer: func(query *cluster.Query, answer *cluster.Answer) {
			if query.Brief {
				*answer = cluster.Answer{Declined: cluster.DeclinedLong}
			}
		}})

		h.mustSucceed(listEvents(), 50*time.Millisecond) // two misses, each followed by a short pause
	})
}

// A read hits a bug on n2, so it needs n3.
func TestReadThatFailsOnOneNodeWaitsForASlowThirdNode(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setLies(h.node(2), lies{answer: func(_ *cluster.Query, answer *cluster.Answer) { *answer = cluster.Answer{} }})
		h.fake.setLies(h.node(3), lies{answer: func(query *cluster.Query, _ *cluster.Answer) {
			if query.Command.Op == dems.GetEvent {
				time.Sleep(2 * reads.ReadTimeout)
			}
		}})
		h.wantEvent(h.mustSucceed(getEvent(1), time.Second), seatCount{capacity: 5})
	})
}

// n3 answers late, and for a later version. That is no strike, but the other nodes are asked to check it.
func TestLateAnswersForAnotherVersionCauseHints(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setLies(h.node(3), lies{query: aheadBy(100), answer: func(query *cluster.Query, answer *cluster.Answer) {
			if query.Command.Op == dems.GetEvent {
				time.Sleep(300 * time.Millisecond)
				answer.Version += 100
			}
		}})
		for range 3 {
			h.mustSucceed(getEvent(1), immediately)
			time.Sleep(time.Second)
		}

		h.fake.change(func() {
			equal(t, 3, len(h.fake.nodes[0].hints))
			equal(t, 0, len(h.fake.nodes[0].reports))
		})
	})
}

// n2 lacks a record, so the pages of n1 and n2 differ. Only n3 could confirm the newest record.
func TestCityLogDoesNotWaitForANodeThatIsDown(t *testing.T) {
	withLevel1Records(t, 2, func(h *harness) {
		h.fake.change(func() { h.node(2).records[toronto] = h.node(2).records[toronto][:1] })
		h.fake.setReach(h.node(3), silent)
		time.Sleep(2*members.PollInterval + members.NodeTimeout)

		if page, err := h.cityLog(0, immediately); err != nil || len(page.Records) == 0 {
			t.Errorf("got %q, %v; want the first record", page.Records, err)
		}
	})
}
