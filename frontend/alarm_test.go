package frontend

import (
	"context"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// withBulletins makes the front end run probes and exchange bulletins in the background, as it does in demsd. A
// bulletin is a front end's report on its own health, which the others receive through the nodes.
func withBulletins(c *Config) { c.Bulletin = func() cluster.Bulletin { return cluster.Bulletin{} } }

// wantWriteProblem checks that the status reports cannot_write with cause in its detail, or nothing if cause is "".
func (h *harness) wantWriteProblem(cause string) {
	h.t.Helper()
	var got string
	for _, frontEnd := range h.core.Status(context.Background()).FrontEnds {
		got += frontEnd.Problems.String()
	}
	if strings.HasPrefix(got, "cannot_write: ") != (cause != "") || !strings.Contains(got, cause) {
		h.t.Errorf("the front end has the problems %q, want the cause %q", got, cause)
	}
}

// No client writes, so the front end has to go by what the nodes report. One node alone can neither cause the problem
// nor hide it.
func TestIdleFrontEndKnowsThatItCannotWrite(t *testing.T) {
	for cause, lie := range map[string]func(*cluster.NodeStatus){
		"no leader":      func(s *cluster.NodeStatus) { s.Leader = "" },
		"only 1 of 3":    func(s *cluster.NodeStatus) { s.Ready = false },
		"Set the clocks": func(s *cluster.NodeStatus) { s.Time = time.Now().Add(-6 * time.Minute) }, // the limit is 5 minutes
		"no memory left": func(s *cluster.NodeStatus) { s.Short = "memory" },
	} {
		withReadyFrontEnd(t, 3, func(h *harness) {
			entries := h.fake.logLength()
			h.fake.setLies(h.node(2), lies{status: lie})
			h.wantWriteProblem("")
			h.fake.setLies(h.node(3), lies{status: lie})
			h.wantWriteProblem(cause)

			h.eachNode(func(n *fakeNode) { h.fake.setLies(n, lies{}) })
			h.wantWriteProblem("")
			equal(h.t, entries, h.fake.logLength()) // it has needed no probe to find out
		})
	}
}

// The nodes report that they are not ready. The front end ignores that while it remembers a successful write.
func TestWritesThatSucceedOutweighPolls(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.eachNode(func(n *fakeNode) { h.fake.setLies(n, lies{status: func(s *cluster.NodeStatus) { s.Ready = false }}) })
		h.wantWriteProblem("")

		time.Sleep(3 * time.Second) // it remembers one for 2 seconds
		h.wantWriteProblem("only 0 of 3")
	})
}

// After a failed write, the front end sends probes, so the problem lasts and clears without another client request.
// Each pause of 10 seconds is long enough for a probe to start and to time out.
func TestOneFailedWriteIsFollowedUpUntilWritesWork(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.swallowProposals()
		h.mustFail(addEvent(1, 5), dems.Indeterminate, requestDeadline)
		for range 10 {
			time.Sleep(10 * time.Second)
			h.wantWriteProblem("no majority of them confirms")
		}

		h.eachNode(func(n *fakeNode) { h.fake.setLies(n, lies{}) })
		time.Sleep(10 * time.Second)
		entries := h.fake.logLength()
		for range 10 {
			h.wantWriteProblem("")
			time.Sleep(10 * time.Second)
		}
		equal(h.t, entries, h.fake.logLength()) // the probes have stopped
	}, withBulletins)
}

func TestFrontEndThatKeepsRestartingIsNoticed(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		// A front end registers whenever it starts. So fe2 seems to restart seven times, and six count as a loop.
		for session := range uint64(8) {
			registration := cluster.Registration{ID: "fe2", Address: "http://fe2", Time: time.Now(), Session: session + 1}
			entry := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: registration})
			if _, err := h.fake.dial(h.node(1).address).Propose(context.Background(), entry); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second) // fe1 reads the registry every 2 seconds
		}
		got := h.core.Status(context.Background()).FrontEnds
		if len(got) != 1 || got[0].ID != "fe2" || !got[0].Problems.Has(cluster.Restarting) {
			t.Errorf("got %+v", got)
		}

		time.Sleep(time.Minute) // the problem clears 30 seconds after the last restart
		equal(t, 0, len(h.core.Status(context.Background()).FrontEnds))
	}, withBulletins)
}
