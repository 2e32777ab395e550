package writes

import (
	"context"
	"slices"

	"dems/cluster"
	"dems/frontend/internal/members"
)

// Rollback knows whether the cluster has lost saved changes. backups.Proof implements it, and documents the methods.
type Rollback interface {
	Compare(ctx context.Context)
	Stop() error
}

// compareOnce has the cluster compared with the server's backups, unless that was done under the leader of view. Disks
// can be rolled back only while their nodes are stopped, so a rollback is always followed by a change of the leader.
func (s *session) compareOnce(ctx context.Context, view *members.View) {
	if !s.hasCompared || s.comparedAt != view.LeaderChanges {
		s.proposer.Rollback.Compare(ctx)
		s.hasCompared = true
		s.comparedAt = view.LeaderChanges
	}
}

// withoutStopped answers those of requests that a rollback stops, and returns the others. A batch stream keeps the
// commands before its first stopped one. The check is here, and not before the queue, because a request can wait in
// the queue while the nodes are restarted.
func (p *Proposer) withoutStopped(requests []*request) []*request {
	stop := p.Rollback.Stop()
	if stop == nil {
		return requests
	}

	return slices.DeleteFunc(requests, func(r *request) bool {
		count := cluster.ContinuingAfterRollback(r.commands)
		switch {
		case count > 0:
			r.commands = r.commands[:count]
		case r.maybeApplied.Load():
			r.answer(answer{err: r.notExecutedError()})
		default:
			r.answer(answer{err: stop})
		}
		return count == 0
	})
}
