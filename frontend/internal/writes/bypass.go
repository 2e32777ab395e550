package writes

import (
	"context"
	"sync"
	"time"

	"dems/frontend/internal/members"
)

const (
	// rescuesToBypass is how many slow batches in a row must have succeeded promptly after their escalation. A single one
	// may just have finished at that moment.
	rescuesToBypass = 2
	// directTrialPause is the time between two trials of whether the leader accepts batches directly again.
	directTrialPause = time.Second
)

// bypass notices a leader that fails or delays the batches of this front end, but not those that its followers relay.
// The followers have nothing to complain about then, so the front end sends all entries through one of them. A bypass
// is safe for concurrent use.
type bypass struct {
	mu      sync.Mutex
	term    uint64 // of the leader that rescues is about
	rescues int
	tried   time.Time // when the bypass began, or the leader was last tried directly
}

// isActive reports whether the leader of term is being bypassed.
func (b *bypass) isActive(term uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.term == term && b.rescues >= rescuesToBypass
}

// rescued records that a batch for the leader of term succeeded only when it was escalated.
func (b *bypass) rescued(term uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.term != term {
		b.term = term
		b.rescues = 0
	}
	b.rescues++
	b.tried = time.Now()
}

// end makes the next entries go to the leader itself.
func (b *bypass) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.rescues = 0
}

// takeTrial reports whether the leader of term is being bypassed, and should be tried directly now.
func (b *bypass) takeTrial(term uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	isDue := b.term == term && b.rescues >= rescuesToBypass && time.Since(b.tried) >= directTrialPause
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
	case r.state == applied: // the leader has replied
		bypass.end()
	case took >= slowAfter(v) && time.Since(r.escalatedAt) < slowAfter(v):
		bypass.rescued(v.Term)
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
