package frontend

import (
	"context"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/health"
	"dems/frontend/internal/members"
)

// swallowProposals makes the nodes respond to everything but proposals.
func (h *harness) swallowProposals() {
	swallow := func(ctx context.Context, _ []byte, _ proposal) (batchReply, error) {
		<-ctx.Done()
		return batchReply{}, errConnectionLost
	}
	h.eachNode(func(n *fakeNode) { h.fake.setLies(n, lies{propose: swallow}) })
}

// After two failed writes in a row, the readiness check "writes" fails until a write succeeds. The check itself sends
// probes to find that out.
func TestNotReadyWhileWritesKeepFailing(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.swallowProposals()
		h.mustFail(addEvent(1, 5), dems.Indeterminate, requestDeadline)
		h.mustFail(addEvent(2, 5), dems.Indeterminate, requestDeadline)

		for range 5 { // no client writes any more
			equal(h.t, "writes", h.failedChecks())
			time.Sleep(20 * time.Second) // each probe times out, and time alone clears nothing
		}

		h.eachNode(func(n *fakeNode) { h.fake.setLies(n, lies{}) })
		entries := h.fake.logLength()
		for range 5 {
			equal(h.t, "", h.failedChecks())
			time.Sleep(2 * time.Second) // a check sends no probe within a second of the last write
		}
		equal(h.t, entries+1, h.fake.logLength()) // one probe
	})
}

// One failed write does not fail the check, but makes it send a probe. When that times out, it is the second failure.
func TestOneFailedWriteIsLookedInto(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.swallowProposals()
		h.mustFail(addEvent(1, 5), dems.Indeterminate, requestDeadline)
		time.Sleep(2 * time.Second) // a check sends no probe within a second of the last write

		equal(h.t, "", h.failedChecks())
		time.Sleep(health.ProbeTimeout)
		equal(h.t, "writes", h.failedChecks())
	})
}

func TestImpatientClientsFailNoCheck(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.swallowProposals()
		for number := range 5 {
			ctx, cancel := context.WithCancel(context.Background())
			time.AfterFunc(time.Millisecond, cancel)
			if _, err := h.core.Do(ctx, addEvent(number, 5)); err == nil {
				h.t.Fatal("a write has succeeded")
			}
		}
		equal(h.t, "", h.failedChecks())
	})
}

func TestReadyThroughAnElection(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.failLeader(h.node(1), dead)
		time.Sleep(members.PollInterval + members.PollTimeout) // until a poll has missed the leader

		// The check waits up to ProbeWait for its probe, and the election finishes within that time.
		time.AfterFunc(health.ProbeWait/2, func() { h.fake.elect(h.node(2)) })
		equal(h.t, "", h.failedChecks())
	})
}

func TestNotReadyOnceTheMajorityIsGone(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setReach(h.node(2), dead)
		h.fake.setReach(h.node(3), dead)
		equal(h.t, "majority", h.failedChecks())
	})
}

// The fake nodes report no problems of their own, so the front end has to notice the stall from their indexes.
func TestFollowerThatAppliesNothingIsDown(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.setLagging(h.node(3), true)
		time.Sleep(time.Minute) // this does not count, because there is nothing to apply
		h.mustSucceed(addEvent(1, 5), immediately)
		time.Sleep(9 * time.Second) // just under quorum.StallLimit
		h.wantStrikesAndState(h.node(3), 0, cluster.Healthy)

		time.Sleep(3 * time.Second) // now beyond it
		h.wantStrikesAndState(h.node(3), 0, cluster.Down)
		equal(h.t, "", h.failedChecks())

		h.fake.setLagging(h.node(3), false)
		h.wantStrikesAndState(h.node(3), 0, cluster.Healthy)
	})
}
