package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/node/citylog"
	"dems/node/internal/resources"
	"dems/quorum"
)

// startGrace is how long a node that has started may wait for peers and a leader without a warning.
const startGrace = 3 * time.Second

var _ cluster.HealthReporter = served{}

// Health implements cluster.HealthReporter.
func (s *server) Health(context.Context) (cluster.Health, error) {
	if err := s.gone(); err != nil {
		return cluster.Health{}, err
	}

	problems := s.localProblems()
	if s.isAwaitedFounder() {
		problems = append(problems, cluster.Problemf(cluster.Waiting, "It has not registered in the new cluster yet."))
	}

	_, silent := s.manager.Heard()
	return cluster.Health{Problems: problems, Silent: silent}, nil
}

// isAwaitedFounder reports whether this node has founded the cluster and has yet to register. If it
// died now, the others would take no write.
func (s *server) isAwaitedFounder() bool {
	if s.founded.Load() || !s.ready.Load() || s.knowsNothing() {
		return false
	}

	_, awaited, _ := s.foundingState()
	return slices.Contains(awaited, s.config.ID)
}

// localProblems returns the problems that no other server can see in this node's status.
func (s *server) localProblems() []cluster.Problem {
	var problems []cluster.Problem
	add := func(code cluster.ProblemCode, format string, arguments ...any) {
		problems = append(problems, cluster.Problemf(code, format, arguments...))
	}

	if expiry := s.config.Endpoint.CertificateExpiry(); time.Now().After(expiry) {
		add(cluster.CertificateExpired, "Its certificate expired at %s, so no new connection succeeds; "+
			"run demsd pki renew.", expiry.UTC().Format(time.RFC3339))
	}

	problems = append(problems, s.rollbackProblems()...)
	if !s.awaitsDrop() {
		problems = append(problems, s.state.historyProblems()...)
	}

	// Raft tries again only after a while, but a gap hinders no snapshot once it is closed or the level raised.
	failure := s.state.snapshotFailure.Load()
	isHindered := len(s.state.logs.Gaps()) > 0 && !s.state.segments.View().HasBegun()
	if failure != nil && (isHindered || !errors.Is(*failure, citylog.ErrGap)) {
		add(cluster.SnapshotsFailing, "Its last snapshot failed, so its Raft log grows; the node's log says why.")
	}
	return problems
}

// problems returns all problems that this node knows of itself.
func (s *server) problems() cluster.Problems {
	var observed []cluster.Problem
	if last := s.observed.Load(); last != nil {
		observed = *last
	}
	return cluster.NewProblems(slices.Concat(observed, s.localProblems())...)
}

// watchHealth follows this node's problems, and logs when one begins or ends, until ctx ends.
func (s *server) watchHealth(ctx context.Context) {
	var progress quorum.Progress
	var before cluster.Problems

	started := time.Now()
	s.short.Note()
	for wait.For(ctx, resources.Interval) {
		s.short.Note()
		observed := s.observe(&progress)
		if time.Since(started) >= startGrace {
			s.observed.Store(&observed)
		}

		now := s.problems()
		for _, problem := range now.All() {
			if !before.Has(problem.Code) {
				s.config.Logger.Warn("the node has a problem", "code", problem.Code, "detail", problem.Detail)
			}
		}
		for _, code := range cluster.ProblemCodes() {
			if before.Has(code) && !now.Has(code) {
				s.config.Logger.Info("a problem has ended", "code", code)
			}
		}
		before = now
	}
}

// observe judges this node as a front end does, by the statuses that the replica manager asks for
// anyway. It does not wait for the state machine, which may be the part that hangs.
func (s *server) observe(progress *quorum.Progress) []cluster.Problem {
	configuration := s.state.configuration()
	peers := []quorum.Peer{{ID: s.config.ID, Polled: true, Answers: true, Status: cluster.NodeStatus{
		Incarnation: s.state.node.Number, Fresh: s.knowsNothing(), Ready: s.ready.Load(), Leader: s.raft().Leader(),
		Applied: s.state.applied.get(), Short: s.short.Last(), Term: s.raft().Term(), Members: configuration.Members,
	}}}

	// A silent peer is taken to be as far as any other. It may be the leader, from which this node is cut off.
	statuses, silent := s.manager.Heard()
	var furthest uint64
	for _, status := range statuses {
		furthest = max(furthest, status.Applied)
	}
	for _, id := range s.peers.all() {
		peer := quorum.Peer{ID: id, Polled: true, Answers: !slices.Contains(silent, id), Status: statuses[id]}
		if !peer.Answers {
			peer.Status.Applied = furthest
		}
		peers = append(peers, peer)
	}

	now := time.Now()
	progress.Observe(&configuration, peers, now)
	return progress.Problems(&configuration, peers, &peers[0], now)
}
