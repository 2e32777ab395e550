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
	proposer := NewProposer(cluster.Registration{}, tracker, nil, new(members.Acknowledged), work.NewGroup(), counts, logger)
	proposer.Rollback = noRollback{}
	return proposer
}

type noRollback struct{}

func (noRollback) Compare(context.Context) {}
func (noRollback) Finding() Finding        { return NothingLost }

// TestBatchStates applies every event to a batch in every state.
func TestBatchStates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTestProposer()
		view := *newTestView(3)
		view.Leader, view.Term = view.Voters[0], 1
		direct, relayed := Target{Leader: view.Leader, Node: view.Leader}, Target{Leader: view.Leader, Node: view.Voters[2]}
		noLeader, otherLeads := view, view
		noLeader.Leader, otherLeads.Leader = nil, view.Voters[1]
		otherLeadsLater := otherLeads
		otherLeadsLater.Term++
		attemptReturns := func(err error) func(r *batchRun) {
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
			happens      func(r *batchRun)
			next         [4]runState // the next state, by the state before
			mayBeApplied int         // how many finished or abandoned attempts may be in the log, if the state was proposed
		}{
			"there is a leader": {
				happens:      func(r *batchRun) { r.proposeIfDue(&view) },
				next:         [...]runState{idle: proposed, proposed: proposed, applied: applied, backingOff: backingOff},
				mayBeApplied: 0,
			},
			"there is no leader": {
				happens:      func(r *batchRun) { r.proposeIfDue(&noLeader) },
				next:         [...]runState{idle: idle, proposed: proposed, applied: applied, backingOff: backingOff},
				mayBeApplied: 0,
			},
			"the front end has stopped": {
				happens:      func(r *batchRun) { r.cancel(); r.proposeIfDue(&view) },
				next:         [...]runState{idle: idle, proposed: proposed, applied: applied, backingOff: backingOff},
				mayBeApplied: 0,
			},
			"the node answers": {
				happens:      attemptReturns(nil),
				next:         [...]runState{idle: idle, proposed: applied, applied: applied, backingOff: backingOff},
				mayBeApplied: 1,
			},
			"the connection breaks": {
				happens:      attemptReturns(errors.New("the node is gone")),
				next:         [...]runState{idle: idle, proposed: backingOff, applied: applied, backingOff: backingOff},
				mayBeApplied: 1,
			},
			"the node refuses": {
				happens:      attemptReturns(&cluster.ReplicaError{Kind: cluster.NotLeader}),
				next:         [...]runState{idle: idle, proposed: backingOff, applied: applied, backingOff: backingOff},
				mayBeApplied: 0,
			},
			"the timer fires": {
				happens:      (*batchRun).handleTimer,
				next:         [...]runState{idle: idle, proposed: proposed, applied: applied, backingOff: idle},
				mayBeApplied: 0,
			},
			"time is up": {
				happens:      (*batchRun).checkTimeout,
				next:         [...]runState{idle: idle, proposed: idle, applied: idle, backingOff: backingOff},
				mayBeApplied: 1,
			},
			"only a relay reaches the leader": {
				happens:      func(r *batchRun) { r.followLeader(&view, relayed) },
				next:         [...]runState{idle: idle, proposed: idle, applied: applied, backingOff: backingOff},
				mayBeApplied: 1,
			},
			"another leader": {
				happens:      func(r *batchRun) { r.followLeader(&otherLeads, Target{}) },
				next:         [...]runState{idle: idle, proposed: idle, applied: idle, backingOff: backingOff},
				mayBeApplied: 1,
			},
			"another leader in a later term": {
				happens:      func(r *batchRun) { r.followLeader(&otherLeadsLater, Target{}) },
				next:         [...]runState{idle: idle, proposed: idle, applied: idle, backingOff: idle},
				mayBeApplied: 1,
			},
		} {
			for from, want := range test.next {
				ctx, cancel := context.WithCancel(context.Background())
				// The batch is overdue, so that checkTimeout acts. Its timer never fires by itself.
				r := &batchRun{
					session: newSession(p, anySession, direct), proposer: p, ctx: ctx, cancel: cancel,
					batch: newBatch(anySession, anyNumber, []*request{requestOf(getEvent(1))}),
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
				if runState(from) == proposed && r.mayBeApplied != test.mayBeApplied {
					t.Errorf("%s: %d attempts may be applied, want %d", name, r.mayBeApplied, test.mayBeApplied)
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
	skipped := Replies{Results: []dems.Result{{Code: dems.Unavailable}}} // the result of a command that the nodes did not execute
	for name, test := range map[string]struct {
		happens      func(r *batchRun)
		ifNotApplied dems.Code // the error if no earlier session can have applied the request
	}{
		"the front end stops": {(*batchRun).answerStopped, dems.Unavailable},
		// A skipped command is a result, and so normally no error.
		"the nodes skip it": {func(r *batchRun) { r.answer(r.batch.requests[0], skipped, newTestView(3)) }, dems.OK},
	} {
		for maybeApplied, want := range map[bool]dems.Code{false: test.ifNotApplied, true: dems.Indeterminate} {
			command := book(1, 1)
			command.Key = "k"
			waiting := requestOf(command)
			r := &batchRun{proposer: newTestProposer(), batch: newBatch(anySession, anyNumber, []*request{waiting})}
			r.requeue(maybeApplied)

			test.happens(r)
			if got := <-waiting.done; dems.CodeOf(got.err) != want {
				t.Errorf("%s, maybe applied %t: got %v, want %s", name, maybeApplied, got.err, want)
			}
		}
	}
}
