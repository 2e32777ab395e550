package writes

import (
	"context"
	"sync"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/peer/ask"
	"dems/internal/wait"
	"dems/quorum"
)

// To escalate an entry is to give it to all followers, which relay it to the leader and time it. If a majority finds
// the leader too slow, they elect another one. The front end itself accuses nobody.

const (
	// escalationPause is the least time between two escalations, each of which may add duplicates to the log.
	escalationPause = 500 * time.Millisecond
	// escalationTimeout limits the wait for the followers' responses. Their timers continue after it.
	escalationTimeout = 10 * time.Second
)

// slowAfter returns from when a write counts as slow. The allowance for distance is that of a commit.
func slowAfter(v *members.View) time.Duration { return quorum.SlowMargin + 2*roundTripOf(v) }

// escalator limits how often entries are escalated. It is safe for concurrent use.
type escalator struct {
	mu   sync.Mutex
	last time.Time
}

// takeTurn returns the followers in v to which an entry should be escalated now. It returns nil if the last escalation
// was too recent, or if too few followers respond to replace the leader.
func (e *escalator) takeTurn(v *members.View) (followers []*members.Node) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !v.HasLeader() || time.Since(e.last) < escalationPause {
		return nil
	}

	for _, n := range v.Voters {
		if n != v.Leader && n.Peer().Answers {
			followers = append(followers, n)
		}
	}
	if len(followers) < v.Majority() {
		return nil
	}
	e.last = time.Now()
	return followers
}

// escalation is the outcome of escalating an entry.
type escalation struct {
	isExecuted   bool // on a majority of the voters
	mayBeRelayed bool
	isInvalid    bool // all followers would reject it again, for example because they run an older version
}

// escalate gives entry to followers. It returns when majority of them have executed it, or all have responded.
func escalate(ctx context.Context, followers []*members.Node, majority int, entry []byte) escalation {
	ctx, cancel := context.WithTimeout(ctx, escalationTimeout)
	defer cancel()
	timeWrite := func(ctx context.Context, n *members.Node) error { return n.Replica.TimeWrite(ctx, entry) }

	outcome, executed := escalation{isInvalid: true}, 0
	for _, err := range ask.All(ctx, followers, timeWrite) {
		if err == nil {
			executed++
		}
		if executed == majority {
			return escalation{isExecuted: true, mayBeRelayed: true}
		}
		// A follower that denies having relayed the entry is believed, like a leader that denies having appended it.
		if err == nil || cluster.KindOf(err) == cluster.UnknownOutcome {
			outcome.mayBeRelayed = true
		}
		if err == nil || cluster.KindOf(err) != cluster.BadRequest {
			outcome.isInvalid = false
		}
	}
	return outcome
}

// isEscalationDue reports whether the batch is slow, or likely to be because the previous one was.
func (r *batchRun) isEscalationDue(v *members.View) bool {
	longest := max(time.Since(r.started), r.session.window.lastTook())
	return longest >= quorum.SlowMargin && longest >= slowAfter(v) // the first test spares most batches the round-trip times
}

// escalateIfDue escalates the entry of the latest attempt, if that is due.
func (r *batchRun) escalateIfDue(v *members.View) {
	isUnderWay := r.state == proposed || r.state == applied // so the requests are marked as proposed
	if !isUnderWay || r.isRejectedByAll || !r.isEscalationDue(v) {
		return
	}
	followers := r.proposer.escalator.takeTurn(v)
	if followers == nil {
		return
	}

	r.mayBeApplied++
	r.escalatedAt = time.Now()
	entry := r.attempt.entry
	r.group.Go(func() {
		select {
		case r.escalated <- escalate(r.ctx, followers, v.Majority(), entry):
		case <-r.ctx.Done():
		}
	})
}

// handleEscalation records the outcome of an escalation of the batch.
func (r *batchRun) handleEscalation(outcome escalation) {
	r.isRejectedByAll = outcome.isInvalid
	if !outcome.mayBeRelayed {
		r.mayBeApplied--
		r.releaseUnappliedRequests()
	}
}

// escalateRegistration escalates entry, a registration, again and again once it is slow. It returns when a majority has
// executed entry, or ctx ends.
func (p *Proposer) escalateRegistration(ctx context.Context, entry []byte) {
	ctx, cancel := context.WithCancel(ctx)
	var escalating sync.WaitGroup
	defer escalating.Wait()
	defer cancel()

	for ledSince := time.Now(); wait.For(ctx, VoteTimeout); {
		view := p.members.View()
		if !view.HasLeader() { // the registration is not being proposed
			ledSince = time.Now()
		}
		if time.Since(ledSince) < slowAfter(view) {
			continue
		}
		if followers := p.escalator.takeTurn(view); followers != nil {
			escalating.Go(func() {
				if escalate(ctx, followers, view.Majority(), entry).isExecuted {
					cancel()
				}
			})
		}
	}
}
