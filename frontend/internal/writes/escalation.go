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
	// A slow batch makes later ones be escalated sooner, for slowMemory and at least for watchedBatches batches.
	watchedBatches = 8
	slowMemory     = 10 * time.Second
	// During that time, a batch is escalated once it has taken headStart longer than the fast ones, so that those don't use up
	// the turns. The longest fast time shrinks by one part in fastDecay with each later fast batch.
	headStart = 10 * time.Millisecond
	fastDecay = 32
	// nearAllowance is about what a near follower with a fast disk allows for a write; see quorum.Effort.Allowance.
	nearAllowance = 20 * time.Millisecond
	// After steadilySlow slow batches in a row, the next one is expected to be slow, too.
	steadilySlow = 3
	// briefDelay is the longest time of a slow batch that the followers have to see from near its start. Longer batches
	// outlast escalationPause, so each is escalated earlier than the one before.
	briefDelay = escalationPause + 2*VoteTimeout
)

// slowAfter returns from when a write counts as slow. The allowance for distance is that of a commit.
func slowAfter(v *members.View) time.Duration { return quorum.SlowMargin + 2*roundTripOf(v) }

// escalator decides when, and how often, entries are escalated. It is safe for concurrent use.
type escalator struct {
	mu          sync.Mutex
	last        time.Time     // of an escalation
	slowAt      time.Time     // when the last slow batch was decided
	slowTook    time.Duration // how long that batch took
	slowInARow  int           // how many of the last batches were slow
	watched     int           // how many of the watchedBatches are still to come
	fastTook    time.Duration // how long the last batch took that wasn't slow
	longestFast time.Duration // the longest recent fastTook; see fastDecay
}

// noteBatch records that a batch has taken the time took under v.
func (e *escalator) noteBatch(v *members.View, took time.Duration) {
	isSlow := took >= quorum.SlowMargin && took >= slowAfter(v) // the first test spares most batches the round-trip times

	e.mu.Lock()
	defer e.mu.Unlock()
	if !isSlow {
		e.slowInARow = 0
		e.fastTook = took
		e.longestFast = max(took, e.longestFast-e.longestFast/fastDecay)
		e.watched = max(0, e.watched-1)
		return
	}
	e.slowInARow++
	e.watched = watchedBatches
	e.slowAt = time.Now()
	e.slowTook = took
}

// hasSeenSlowBatch reports whether a recent batch was slow.
func (e *escalator) hasSeenSlowBatch() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.remembersSlowBatchLocked(time.Now())
}

func (e *escalator) remembersSlowBatchLocked(at time.Time) bool {
	return e.watched > 0 || at.Sub(e.slowAt) < slowMemory
}

// dueAfter returns how long after started a batch should be escalated. slow is the result of slowAfter.
//
// The followers time only the part of a delay that follows the escalation. If batches were always escalated once they
// are slow, a leader that regularly stalls for less than twice that time would seem punctual.
func (e *escalator) dueAfter(started time.Time, slow time.Duration) time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()

	early := min(e.earlyLocked(), slow)
	isRecurring := e.remembersSlowBatchLocked(started)
	isTurnLate := e.last.Add(escalationPause).Sub(started) > early
	switch {
	case isRecurring && isTurnLate && e.slowTook < briefDelay:
		// The followers would see only the end of this delay, and the next batch's turn would be just as late. So this
		// batch leaves the turn to that one, unless it takes much longer than expected.
		return e.slowTook + quorum.SlowMargin
	case isRecurring:
		return early
	}
	return slow
}

// earlyLocked returns after how long a batch is escalated while slow ones recur.
func (e *escalator) earlyLocked() time.Duration {
	latest := e.slowTook - quorum.SlowMargin // after that, the rest of a stall like the last one would not be late
	switch {
	case e.slowInARow >= steadilySlow:
		return 0
	case e.fastTook+headStart > latest: // waiting cannot single out the stalls, so the followers get a sample of all batches
		return 0
	}

	// Fast batches vary, so it is best to outwait the longest. But one outlier must not hide every stall.
	return max(e.fastTook+headStart, min(e.longestFast+headStart, latest-nearAllowance))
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
	isInvalid    bool // all followers would reject it again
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

// escalateIfDue escalates the entry of the latest attempt, if that is due. The caller calls it again after VoteTimeout, or
// when it receives from due, which may be nil.
func (r *batchRun) escalateIfDue(v *members.View) (due <-chan time.Time) {
	isUnderWay := r.state == proposed || r.state == applied // so the requests are marked as proposed
	if !isUnderWay || r.isRejectedByAll {
		return nil
	}

	escalator, waited := &r.proposer.escalator, time.Since(r.started)
	if waited < quorum.SlowMargin && !escalator.hasSeenSlowBatch() { // spares most batches the round-trip times and the timer
		return nil
	}
	if remaining := escalator.dueAfter(r.started, slowAfter(v)) - waited; remaining > 0 {
		return time.After(remaining)
	}
	if followers := escalator.takeTurn(v); followers != nil {
		r.escalateTo(v, followers)
	}
	return nil
}

// escalateTo gives the entry of the latest attempt to followers, in the background.
func (r *batchRun) escalateTo(v *members.View, followers []*members.Node) {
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
