package writes

import (
	"context"
	"sync"
	"time"

	"dems/frontend/internal/members"
)

// directTrialPause is the time between two trials of whether the leader accepts batches directly again.
const directTrialPause = time.Second

// bypass notices a leader that fails or delays the batches of this front end, but not those that its followers relay.
// The followers have nothing to complain about then, so the front end sends all entries through one of them. A bypass
// is safe for concurrent use.
type bypass struct {
	mu    sync.Mutex
	term  uint64    // of the leader that is being bypassed, or 0
	tried time.Time // when that leader was last tried directly
}

// isActive reports whether the leader of term is being bypassed.
func (b *bypass) isActive(term uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.term != 0 && b.term == term
}

// begin bypasses the leader of term. The first trial is due immediately, because that leader may only have been about
// to reply.
func (b *bypass) begin(term uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.term = term
	b.tried = time.Time{}
}

// end makes the next entries go to the leader itself.
func (b *bypass) end() { b.begin(0) }

// takeTrial reports whether the leader of term is being bypassed, and should be tried directly now.
func (b *bypass) takeTrial(term uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	isDue := b.term != 0 && b.term == term && time.Since(b.tried) >= directTrialPause
	if isDue {
		b.tried = time.Now()
	}
	return isDue
}

// noteRoute tells the bypass how the batch has reached its majority, which took the time took.
func (r *batchRun) noteRoute(v *members.View, took time.Duration) {
	bypass, latest := &r.proposer.targets.bypass, r.attempt
	switch {
	case latest == nil || latest.term != v.Term: // an election has held the batch up
	case !latest.target.isLeader():
		if took >= slowAfter(v) { // relaying is no better
			bypass.end()
		}
	case r.state == applied || r.escalatedAt.IsZero(): // the direct route has worked
	case time.Since(r.escalatedAt) < slowAfter(v):
		bypass.begin(v.Term)
	}
}

// tryLeaderIfDue occasionally also sends the entry of a to a leader that is being bypassed, and ends the bypass if that
// leader replies promptly. No request waits for this duplicate.
func (r *batchRun) tryLeaderIfDue(a *attempt) {
	bypass := &r.proposer.targets.bypass
	if a.target.isLeader() || !bypass.takeTrial(a.term) {
		return
	}

	r.mayBeApplied++
	timeout := slowAfter(r.proposer.members.View())
	r.proposer.workers.Start(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		if _, err := a.target.Leader.Replica.Propose(ctx, a.entry); err == nil {
			bypass.end()
		}
	})
}
