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
		return batchReply{}, errGone
	}
	h.eachNode(func(n *fakeNode) { h.w.setLies(n, lies{propose: swallow}) })
}

func TestNotReadyWhileWritesKeepFailing(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.swallowProposals()
		h.fails(addEvent(1, 5), dems.Indeterminate, requestDeadline)
		h.fails(addEvent(2, 5), dems.Indeterminate, requestDeadline)

		for range 5 { // no client writes any more
			equal(h.t, "writes", h.failed())
			time.Sleep(20 * time.Second)
		}

		h.eachNode(func(n *fakeNode) { h.w.setLies(n, lies{}) })
		ordered := h.w.length()
		for range 5 {
			equal(h.t, "", h.failed())
			time.Sleep(2 * time.Second)
		}
		equal(h.t, ordered+1, h.w.length()) // one probe
	})
}

func TestOneFailedWriteIsLookedInto(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.swallowProposals()
		h.fails(addEvent(1, 5), dems.Indeterminate, requestDeadline)
		time.Sleep(2 * time.Second)

		equal(h.t, "", h.failed())
		time.Sleep(health.ProbeTimeout)
		equal(h.t, "writes", h.failed())
	})
}

func TestImpatientClientsFailNoCheck(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.swallowProposals()
		for number := range 5 {
			ctx, cancel := context.WithCancel(context.Background())
			time.AfterFunc(time.Millisecond, cancel)
			if _, err := h.core.Do(ctx, addEvent(number, 5)); err == nil {
				h.t.Fatal("a write has succeeded")
			}
		}
		equal(h.t, "", h.failed())
	})
}

func TestReadyThroughAnElection(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.must(addEvent(1, 5), 0)
		h.w.retire(h.node(1), dead)
		time.Sleep(members.PollInterval + members.PollTimeout)

		time.AfterFunc(health.ProbeWait/2, func() { h.w.elect(h.node(2)) })
		equal(h.t, "", h.failed())
	})
}

func TestNotReadyOnceTheMajorityIsGone(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.must(addEvent(1, 5), 0)
		h.w.set(h.node(2), dead)
		h.w.set(h.node(3), dead)
		equal(h.t, "majority", h.failed())
	})
}

// The fake nodes report no health, like those of older versions.
func TestFollowerThatAppliesNothingIsDown(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.w.setLagging(h.node(3), true)
		time.Sleep(time.Minute)
		h.must(addEvent(1, 5), 0)
		time.Sleep(9 * time.Second)
		h.wantStrikes(3, 0, cluster.Healthy)

		time.Sleep(3 * time.Second)
		h.wantStrikes(3, 0, cluster.Down)
		equal(h.t, "", h.failed())

		h.w.setLagging(h.node(3), false)
		h.wantStrikes(3, 0, cluster.Healthy)
	})
}
