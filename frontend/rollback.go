package frontend

import (
	"context"
	"log/slog"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/health"
	"dems/frontend/internal/judge"
	"dems/frontend/internal/members"
	"dems/frontend/internal/reads"
	"dems/internal/wait"
)

// A front end never goes back behind what it has seen: reads wait for the highest index that it has
// acknowledged, the feed for the highest that it has followed, and it takes only newer configurations. If
// the nodes' folders return from an earlier moment, it would wait for entries that no longer exist.

// staleRounds is how many rounds of polls may be older than an answer.
const staleRounds = 2

// rollbackWatch notices that the cluster's history has gone back.
type rollbackWatch struct {
	members      *members.Tracker
	acknowledged *members.Acknowledged
	follower     interface {
		Applied() uint64
		ForgetApplied(index uint64)
	}
	cities  func() *dems.Cities // nil until the registry has been read
	recheck judge.Recheck
	logger  *slog.Logger
}

// run has the front end follow a cluster whose history has gone back, until ctx ends.
func (w *rollbackWatch) run(ctx context.Context) {
	var seen [staleRounds]uint64 // at the last rounds, the oldest first
	for wait.For(ctx, members.PollInterval) {
		view := w.members.View()
		known := view.Configuration.Index
		lacksConfiguration := func(s *cluster.NodeStatus) bool { return s.Applied >= known && s.Configuration < known }
		isBehind := func(s *cluster.NodeStatus) bool { return s.Applied < seen[0] }

		switch {
		case view.MostReport(lacksConfiguration):
			w.members.ForgetConfiguration(known)
		case view.MostReport(isBehind) && view.HasLeader():
			w.check(ctx, known)
			clear(seen[:])
		}

		copy(seen[:], seen[1:])
		seen[staleRounds-1] = max(w.acknowledged.Load(), w.follower.Applied(), w.members.View().Configuration.Index)
	}
}

// check orders a read through the log. Statuses prove nothing, because a wrong node and a lagging
// one are a majority. But within one history, a new entry never gets an index that was in use before.
func (w *rollbackWatch) check(ctx context.Context, configuration uint64) {
	cities := w.cities()
	if cities == nil {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, health.ProbeTimeout)
	defer cancel()

	acknowledged, followed := w.acknowledged.Load(), w.follower.Applied()
	reply, err := w.recheck(ctx, reads.AnyRead(*cities))
	if err != nil || reply.Sequence == 0 {
		return
	}

	if reply.Sequence <= acknowledged && w.acknowledged.CompareAndSwap(acknowledged, reply.Sequence) {
		w.logger.Error("the cluster has lost entries that this front end has acknowledged: data directories were "+
			"rolled back to an earlier moment", "acknowledged", acknowledged, "index", reply.Sequence)
		_, _ = w.recheck(ctx, reads.AnyRead(*cities)) // covers the answers that were given meanwhile
	}
	if reply.Sequence <= followed {
		w.follower.ForgetApplied(followed)
	}
	if reply.Sequence <= configuration {
		w.members.ForgetConfiguration(configuration)
	}
}
