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

// answerHistory is what the earlier probes have shown.
type answerHistory struct {
	missed      time.Time // when the last probe ended that got no response in time
	confirmed   sighting  // the last probe to which a leader responded that it leads, at least a lease after missed
	hasResigned bool      // that leader has resigned since then
}

// noteAnswer finds out whether answer shows a resignation. It belongs to p, which was sent at the time sent.
//
// A correct leader also steps down after a pause or a partition, even if that has just ended. So the leader must have
// responded throughout its last lease.
func (d *failureDetector) noteAnswer(p *probe, answer probeAnswer, sent time.Time) {
	history, lease := &d.answers, d.config.LeaderLease
	switch {
	case answer == noAnswer || wait.IsClosed(p.decided) || time.Since(sent) >= lease/2:
		*history = answerHistory{missed: time.Now()}
	case answer == stillLeads && sent.Sub(history.missed) >= lease:
		*history = answerHistory{confirmed: sighting{p.of, sent}}
	case answer == hasGivenUp && history.confirmed.leader == p.of:
		history.hasResigned = history.hasResigned || time.Since(history.confirmed.at) < lease/2
		// A restart clears a resignation, and this response may already be from the next process. So the resignation is
		// dated to the last moment at which the node was known to lead.
		if history.hasResigned {
			p.resignation = new(history.confirmed)
		}
	}
}

// LastResignation returns the last leader that this node was ready to replace because it had resigned, and when it was
// last seen to lead. The time is zero if there was none.
func (m *Member) LastResignation() (leader cluster.Suspicion, at time.Time) {
	if m == nil {
		return leader, at
	}
	if last := m.election.resigned.Load(); last != nil {
		return last.leader, last.at
	}
	return leader, at
}
