package election

import (
	"math/rand/v2"
	"time"

	"dems/internal/wait"
)

// maxTransferTolerance limits how much of Settings.PauseTolerance each step of a leadership transfer gets. Writes wait
// during a transfer, so one to a dead successor must fail before their deadline.
const maxTransferTolerance = 750 * time.Millisecond

// tolerant returns timeout, lengthened by PauseTolerance. The tolerance is added and not multiplied, because a pause
// delays a probe of 40 ms by as much as a write of a second.
func (s *Settings) tolerant(timeout time.Duration) time.Duration { return timeout + s.PauseTolerance }

// transferTolerance returns how much longer each step of a leadership transfer waits for a successor that has paused.
func (s *Settings) transferTolerance() time.Duration {
	return min(s.PauseTolerance, maxTransferTolerance)
}

// startFirstElection starts an election after the default timeout, if this node hasn't heard from any leader yet.
// Otherwise a cluster or a single server would spend its PauseTolerance at every start, waiting for a leader that doesn't exist.
//
// This can't depose a leader that has only paused. A campaign begins with a pre-vote, which the other nodes reject for
// as long as they tolerate that leader's silence.
func (m *Member) startFirstElection() {
	if m.config.PauseTolerance == 0 {
		return // Raft's own timer is just as quick
	}

	usual := m.config.HeartbeatTimeout
	if wait.For(m.config.Work, usual+rand.N(usual)) {
		// Raft's last contact is the zero time until it hears from a leader or votes. For any other node, the heartbeat
		// timeout hasn't expired, so nothing happens.
		m.patience.raft.recheckTimers()
	}
}
