package writes

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/metrics"
	"dems/frontend/internal/work"
	"dems/quorum"
)

const (
	// MinDeadline and MaxDeadline bound how long a leader may take to answer before it is
	// suspected. With less, garbage collection or a slow disk would look like a failure. With more,
	// the suspicion would come too late.
	MinDeadline = 30 * time.Millisecond
	MaxDeadline = 400 * time.Millisecond
	// FirstDeadline applies while no leader has answered recently.
	FirstDeadline = 100 * time.Millisecond
	// SuspicionPause is the least time between two suspicions of the same leader in the same term.
	SuspicionPause = 50 * time.Millisecond
	// suspicionTimeout limits the call that reports a suspicion to one node.
	suspicionTimeout = 500 * time.Millisecond
)

// suspector tells the other voters when the leader does not respond in time, which is called a suspicion. They then
// probe the leader themselves, and elect another one if a majority agrees. So a false suspicion costs only a few calls.
type suspector struct {
	members *members.Tracker
	workers *work.Group
	metrics *metrics.Set
	logger  *slog.Logger

	mu      sync.Mutex
	slowest quorum.Slowest // the leader's slowest recent response
	leader  *members.Node  // leader, term and last describe the last suspicion
	term    uint64
	last    time.Time
}

// answered records how long the leader took to answer.
func (s *suspector) answered(took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.slowest.Add(time.Now(), took)
}

// deadline returns how long a leader may take to answer: twice as long as its slowest recent
// answer.
func (s *suspector) deadline() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	slowest := s.slowest.Recent(time.Now())
	if slowest == 0 {
		return FirstDeadline
	}
	return min(max(2*slowest, MinDeadline), MaxDeadline)
}

// voteDeadline returns how long a majority may take to vote after the leader has answered.
func (s *suspector) voteDeadline() time.Duration { return min(4*s.deadline(), MaxDeadline) }

// suspect tells the other voters that n does not respond. It does nothing if n is not the leader, or if they were told
// less than SuspicionPause ago.
func (s *suspector) suspect(n *members.Node) {
	view := s.members.View()
	if view.Leader != n || n.Name() == "" || !s.isDue(n, view.Term) {
		return
	}
	s.members.Burst()
	s.metrics.Suspicions.Inc()
	s.logger.Debug("the leader does not answer", "leader", n.Name(), "term", view.Term)
	suspicion := cluster.Suspicion{Leader: n.Name(), Term: view.Term}
	for _, other := range view.Voters {
		if other == n {
			continue
		}
		s.workers.Start(func(ctx context.Context) {
			ctx, cancel := context.WithTimeout(ctx, suspicionTimeout)
			defer cancel()
			opinion, err := other.Replica.Suspect(ctx, suspicion)
			s.logger.Debug("opinion on the leader", "node", other.Address, "agrees", opinion.Agrees, "error", err)
			s.members.Refresh()
		})
	}
}

// isDue reports whether n, the leader of term, may be suspected now. If so, it records the suspicion.
func (s *suspector) isDue(n *members.Node, term uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if s.leader == n && s.term == term && now.Sub(s.last) < SuspicionPause {
		return false
	}
	s.leader = n
	s.term = term
	s.last = now
	return true
}
