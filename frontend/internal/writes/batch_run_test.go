package writes

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/metrics"
	"dems/frontend/internal/work"
)

// newTestProposer returns a proposer that is not running and knows no nodes.
func newTestProposer() *Proposer {
	counts, logger := metrics.New(nil), slog.New(slog.DiscardHandler)
	tracker := members.NewTracker(nil, nil, nil, counts, logger)
	return NewProposer(cluster.Registration{}, tracker, nil, new(members.Acknowledged), work.NewGroup(), counts, logger)
}

// TestBatchStates applies every event to a batch in every state.
func TestBatchStates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTestProposer()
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

// A lost session may have applied a request. Its caller must never be told that nothing has happened, even if the next
// session does not execute it.
func TestRequestOfALostSessionStaysIndeterminate(t *testing.T) {
	skipped := Replies{Results: []dems.Result{{Code: dems.Unavailable}}}
	for name, test := range map[string]struct {
		happens      func(r *batchRun)
		withoutDoubt dems.Code // the error if no earlier session can have applied the request
	}{
		"the front end stops": {(*batchRun).answerStopped, dems.Unavailable},
		"the nodes skip it":   {func(r *batchRun) { r.answer(r.batch.requests[0], skipped, newTestView(3)) }, dems.OK},
	} {
		for maybeApplied, want := range map[bool]dems.Code{false: test.withoutDoubt, true: dems.Indeterminate} {
			command := book(1, 1)
			command.Key = "k"
			waiting := requestOf(command)
			r := &batchRun{proposer: newTestProposer(), batch: newBatch(1, 1, []*request{waiting})}
			r.requeue(maybeApplied)

			test.happens(r)
			if got := <-waiting.done; dems.CodeOf(got.err) != want {
				t.Errorf("%s, maybe applied %t: got %v, want %s", name, maybeApplied, got.err, want)
			}
		}
	}
}
