package frontend

import (
	"context"
	"testing"
	"time"

	"dems/cluster"
)

// TestBatchStates has everything that can happen to a batch happen in every state.
func TestBatchStates(t *testing.T) {
	ready(t, 3, func(h *harness) {
		view := *h.core.members.view()
		direct, relayed := target{leader: view.leader, node: view.leader}, target{leader: view.leader, node: view.voters[2]}
		none, other := view, view
		none.leader, other.leader = nil, view.voters[1]
		later := other
		later.term++
		ends := func(err error) func(r *batchRun) {
			return func(r *batchRun) {
				a := r.attempt
				if r.state != proposed { // the end of an attempt that was given up
					a = &attempt{target: direct}
				}
				a.err = err
				r.handle(a)
			}
		}
		for name, test := range map[string]struct {
			happens func(r *batchRun)
			next    [4]runState // of idle, proposed, applied and backingOff
			maybe   int         // attempts that may be applied, if the state was proposed
		}{
			"there is a leader": {func(r *batchRun) { r.proposeIfDue(&view) },
				[...]runState{proposed, proposed, applied, backingOff}, 0},
			"there is no leader": {func(r *batchRun) { r.proposeIfDue(&none) },
				[...]runState{idle, proposed, applied, backingOff}, 0},
			"the node answers":      {ends(nil), [...]runState{idle, applied, applied, backingOff}, 1},
			"the connection breaks": {ends(errGone), [...]runState{idle, backingOff, applied, backingOff}, 1},
			"the node refuses": {ends(&cluster.ReplicaError{Kind: cluster.NotLeader}),
				[...]runState{idle, backingOff, applied, backingOff}, 0},
			"the timer fires": {(*batchRun).handleTimer, [...]runState{idle, proposed, applied, idle}, 0},
			"time is up":      {(*batchRun).checkTimeout, [...]runState{idle, idle, idle, backingOff}, 1},
			"only a relay reaches the leader": {func(r *batchRun) { r.follow(&view, relayed) },
				[...]runState{idle, idle, applied, backingOff}, 1},
			"another leader": {func(r *batchRun) { r.follow(&other, target{}) },
				[...]runState{idle, idle, idle, backingOff}, 1},
			"another leader in a later term": {func(r *batchRun) { r.follow(&later, target{}) },
				[...]runState{idle, idle, idle, idle}, 1},
		} {
			for from, want := range test.next {
				ctx, cancel := context.WithCancel(context.Background())
				r := &batchRun{
					session: h.core.proposer.session.Load(), proposer: h.core.proposer, ctx: ctx,
					batch: newBatch(1, 1, []*request{requestOf(getEvent(1))}),
					state: runState(from), since: time.Now().Add(-2 * leaderTimeout), timeout: leaderTimeout,
					timer: time.NewTimer(time.Hour),
				}
				if r.state != idle {
					r.attempt = &attempt{target: direct, term: view.term, stop: func() {}}
				}
				test.happens(r)
				if r.state != want || (r.attempt == nil) != (want == idle) {
					t.Errorf("%s in state %d: got %d, want %d; attempt %+v", name, from, r.state, want, r.attempt)
				}
				if runState(from) == proposed && r.mayBeApplied != test.maybe {
					t.Errorf("%s: %d attempts may be applied, want %d", name, r.mayBeApplied, test.maybe)
				}
				cancel()
				r.group.Wait()
			}
		}
	})
}
