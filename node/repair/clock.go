package repair

import (
	"time"

	"dems/cluster"
	"dems/quorum"
)

// compareClocks finds out by how much this node's clock is behind. A node with a wrong clock works
// like any other one, as long as a majority has right ones. While too few answer, the last result
// stays: otherwise one wrong node could bring log time ahead whenever another one is down.
func (m *Manager) compareClocks(statuses map[cluster.NodeID]cluster.NodeStatus, members []cluster.Member) {
	now, ahead, voters := m.config.Now(), []time.Duration{0}, quorum.VotersOf(members)
	for id, status := range statuses {
		if voters.Has(id) { // the answers took a moment
			ahead = append(ahead, status.Time.Sub(now).Round(time.Minute))
		}
	}
	behind, known := quorum.ClockError(ahead, len(voters))
	if known && time.Duration(m.behind.Swap(int64(behind))) != behind {
		m.logger.Warn("this node's clock differs from the majority's: set it", "behind", behind)
	}

	var doubt time.Duration
	if !known && len(ahead) >= voters.Majority() {
		doubt = max(0, behind-time.Duration(m.behind.Load()))
	}
	if time.Duration(m.doubt.Swap(int64(doubt))) != doubt && doubt > 0 {
		m.logger.Warn("another node's clock is ahead of this one's, and too few nodes answer to say which is "+
			"right: set the clocks", "by", doubt)
	}
}

// ClockDoubt returns by how much the time may be later than Now, because no majority of the clocks agrees.
func (m *Manager) ClockDoubt() time.Duration { return time.Duration(m.doubt.Load()) }

// Now returns the time as entries carry it: that of a majority.
func (m *Manager) Now() time.Time {
	return m.config.Now().Add(time.Duration(m.behind.Load())).UTC().Truncate(time.Millisecond)
}
