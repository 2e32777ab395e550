package clock

import (
	"time"

	"dems/cluster"
	"dems/internal/peer/replica"
	"dems/quorum"
)

// Compare finds out by how much this node's clock is behind, from statuses that have just arrived. While too few
// answer, the last result stays: otherwise one wrong node could bring log time ahead whenever another one is down.
func (c *Clock) Compare(statuses map[cluster.NodeID]cluster.NodeStatus, voters quorum.Voters) {
	now, own := time.Now(), c.config.Own()
	ahead := func(shown time.Time) time.Duration { return shown.Sub(own).Round(time.Minute) }

	counted := []cluster.NodeID{c.config.Self} // also while it has no vote
	readings := make(map[cluster.NodeID]clockReading)
	for id, status := range statuses {
		if voters.Has(id) { // the answers took a moment
			counted = append(counted, id)
			readings[id] = clockReading{shown: own.Add(ahead(status.Time)), sent: now, received: now}
		}
	}

	var doubt time.Duration
	var isAgreed bool
	if bounds, isRead := c.estimate(readings, counted, len(voters)); isRead {
		behind := ahead(bounds.AtMost)
		isAgreed = behind == ahead(bounds.AtLeast)
		if !isAgreed {
			doubt = max(0, behind-time.Duration(c.behind.Load()))
		} else {
			c.correct(behind)
		}
	}

	if time.Duration(c.doubt.Swap(int64(doubt))) != doubt && doubt > 0 {
		c.config.Logger.Warn("another node's clock is ahead of this one's, and too few nodes respond to tell which is "+
			"right; synchronize the clocks", "by", doubt)
	}

	c.agreed.Store(isAgreed)
	c.noteStatuses(statuses, voters)
}

// correct takes the whole minutes by which a majority finds this node's clock behind.
func (c *Clock) correct(behind time.Duration) {
	if time.Duration(c.behind.Swap(int64(behind))) == behind {
		return
	}
	if behind == 0 {
		c.config.Logger.Info("this node's clock agrees with the majority's again", "behind", behind)
		return
	}
	c.config.Logger.Warn("this node's clock differs from the majority's; synchronize it", "behind", behind)
}

// Doubt returns by how much the time may be later than Now, because no majority of the clocks agrees.
func (c *Clock) Doubt() time.Duration { return time.Duration(c.doubt.Load()) }

// Now returns the time as entries carry it: that of a majority.
func (c *Clock) Now() time.Time {
	return c.config.Own().Add(time.Duration(c.behind.Load())).UTC().Truncate(time.Millisecond)
}

// MaxAhead is how far an entry may be ahead of the nodes' clocks. Log time follows the entries.
// One that is far ahead would make idempotency keys expire and convictions end in quarantine.
const MaxAhead = replica.MaxAhead
