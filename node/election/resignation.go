package election

import (
	"time"

	"dems/cluster"
	"dems/internal/wait"
)

// Some faults end a node's leadership before its followers can complain: it cannot send heartbeats and steps down, or its
// watchdog fires. Such a leader resigns: it responds to one probe that it leads, and to the next that it doesn't. Its
// followers note that, so that the cluster status can name the node, and other nodes are preferred afterwards.

// sighting says when a leader was seen doing something.
type sighting struct {
	leader cluster.Suspicion
	at     time.Time
}

// noteAnswer finds out whether answer shows a resignation. It belongs to p, which was sent at the time sent.
func (d *failureDetector) noteAnswer(p *probe, answer probeAnswer, sent time.Time) {
	switch {
	case answer == stillLeads:
		d.confirmed = sighting{p.of, sent}
	case answer == hasGivenUp && !wait.IsClosed(p.decided):
		// A correct leader also steps down after a pause or a partition, but only if that has lasted for its whole lease.
		p.hasResigned = d.confirmed.leader == p.of && time.Since(d.confirmed.at) < d.config.LeaderLease/2
	}
}

// LastResignation returns the last leader that this node was ready to replace because it had resigned, and when that was.
// The time is zero if there was none.
func (m *Member) LastResignation() (leader cluster.Suspicion, at time.Time) {
	if m == nil {
		return leader, at
	}
	if last := m.election.resigned.Load(); last != nil {
		return last.leader, last.at
	}
	return leader, at
}
