package frontend

import (
	"context"
	"sync"
	"time"

	"dems/cluster"
	"dems/quorum"
)

const (
	// minDeadline and maxDeadline bound how long a leader may take to answer before it is
	// suspected. With less, garbage collection or a slow disk would look like a failure. With more,
	// the suspicion would come too late.
	minDeadline = 30 * time.Millisecond
	maxDeadline = 400 * time.Millisecond
	// firstDeadline applies while no leader has answered recently.
	firstDeadline = 100 * time.Millisecond
	// suspicionPause is the least time between two suspicions of the same leader in the same term.
	suspicionPause = 50 * time.Millisecond
	// suspicionTimeout bounds the wait for one node's opinion.
	suspicionTimeout = 500 * time.Millisecond
)

// suspector notices that the leader does not answer, and informs the other voters. They probe the
// leader themselves, and elect another if most of them agree. So a false suspicion costs only a few
// calls.
type suspector struct {
	*common

	mu      sync.Mutex
	slowest quorum.Slowest
	leader  *node // the last suspicion: of whom, in which term, and when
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
		return firstDeadline
	}
	return min(max(2*slowest, minDeadline), maxDeadline)
}

// voteDeadline returns how long a majority may take to vote after the leader has answered.
func (s *suspector) voteDeadline() time.Duration { return min(4*s.deadline(), maxDeadline) }

// suspect informs the other voters that a node does not answer, unless the node does not lead or
// they were just informed.
func (s *suspector) suspect(n *node) {
	view := s.members.view()
	if view.leader != n || n.name() == "" || !s.isDue(n, view.term) {
		return
	}
	s.members.burst()
	s.metrics.suspicions.Inc()
	s.logger.Debug("the leader does not answer", "leader", n.name(), "term", view.term)
	suspicion := cluster.Suspicion{Leader: n.name(), Term: view.term}
	for _, other := range view.voters {
		if other == n {
			continue
		}
		s.workers.start(func(ctx context.Context) {
			ctx, cancel := context.WithTimeout(ctx, suspicionTimeout)
			defer cancel()
			opinion, err := other.replica.Suspect(ctx, suspicion)
			s.logger.Debug("opinion on the leader", "node", other.address, "agrees", opinion.Agrees, "error", err)
			s.members.refresh()
		})
	}
}

// isDue reports whether a leader may be suspected, and if so, remembers the suspicion.
func (s *suspector) isDue(n *node, term uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if s.leader == n && s.term == term && now.Sub(s.last) < suspicionPause {
		return false
	}
	s.leader, s.term, s.last = n, term, now
	return true
}
