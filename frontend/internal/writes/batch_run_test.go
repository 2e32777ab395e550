package writes

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/metrics"
	"dems/frontend/internal/work"
)

// TestBatchStates has everything that can happen to a batch happen in every state.
func TestBatchStates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		counts, logger := metrics.New(nil), slog.New(slog.DiscardHandler)
		tracker := members.NewTracker(nil, nil, nil, counts, logger)
		p := NewProposer(cluster.Registration{}, tracker, nil, nil, work.NewGroup(), counts, logger)

		view := *newTestView(3)
		view.Leader, view.Term = view.Voters[0], 1
		direct, relayed := Target{Leader: view.Leader, Node: view.Leader}, Target{Leader: view.Leader, Node: view.Voters[2]}
		none, other := view, view
		none.Leader, other.Leader = nil, view.Voters[1]
		later := other
		later.Term++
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
			"the front end has stopped": {func(r *batchRun) { r.cancel(); r.proposeIfDue(&view) },
				[...]runState{idle, proposed, applied, backingOff}, 0},
			"the node answers":      {ends(nil), [...]runState{idle, applied, applied, backingOff}, 1},
			"the connection breaks": {ends(errors.New("the node is gone")), [...]runState{idle, backingOff, applied, backingOff}, 1},
			"the node refuses": {ends(&cluster.ReplicaError{Kind: cluster.NotLeader}),
				[...]runState{idle, backingOff, applied, backingOff}, 0},
			"the timer fires": {(*batchRun).handleTimer, [...]runState{idle, proposed, applied, idle}, 0},
			"time is up":      {(*batchRun).checkTimeout, [...]runState{idle, idle, idle, backingOff}, 1},
			"only a relay reaches the leader": {func(r *batchRun) { r.followLeader(&view, relayed) },
				[...]runState{idle, idle, applied, backingOff}, 1},
			"another leader": {func(r *batchRun) { r.followLeader(&other, Target{}) },
				[...]runState{idle, idle, idle, backingOff}, 1},
			"another leader in a later term": {func(r *batchRun) { r.followLeader(&later, Target{}) },
				[...]runState{idle, idle, idle, idle}, 1},
		} {
			for from, want := range test.next {
				ctx, cancel := context.WithCancel(context.Background())
				r := &batchRun{
					session: newSession(p, 1, direct), proposer: p, ctx: ctx, cancel: cancel,
					batch: newBatch(1, 1, []*request{requestOf(getEvent(1))}),
					state: runState(from), since: time.Now().Add(-2 * LeaderTimeout), timeout: LeaderTimeout,
					timer: time.NewTimer(time.Hour),
				}
				if r.state != idle {
					r.attempt = &attempt{target: direct, term: view.Term, stop: func() {}}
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
