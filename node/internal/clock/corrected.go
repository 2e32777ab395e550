package clock

import (
	"time"

	"dems/cluster"
	"dems/quorum"
)

// Compare updates the correction of this node's clock from statuses, which the peers have just returned. If too few of
// voters have responded to agree on a correction, the previous one stays. Otherwise a single wrong clock could move the
// time in the log ahead whenever another node is down.
func (c *Clock) Compare(statuses map[cluster.NodeID]cluster.NodeStatus, voters quorum.Voters) {
	now, own := time.Now(), c.config.Own()
	ahead := func(shown time.Time) time.Duration { return shown.Sub(own).Round(time.Minute) }

	counted := []cluster.NodeID{c.config.Self} // this node's clock counts even while it is a nonvoter
	readings := make(map[cluster.NodeID]clockReading)
	for id, status := range statuses {
		// The statuses took an unknown moment to arrive, so the differences are rounded to whole minutes.
		if voters.Has(id) {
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

// correct sets the correction to behind, a whole number of minutes, and logs if it has changed.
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

// Doubt returns how much later than Now the true time may be. It is zero unless a peer's clock is ahead, and too few
// voters respond to tell which clock is right.
func (c *Clock) Doubt() time.Duration { return time.Duration(c.doubt.Load()) }

// Now returns this node's clock with the correction applied. It is in UTC and whole milliseconds, as log entries store
// it.
func (c *Clock) Now() time.Time {
	return c.config.Own().Add(time.Duration(c.behind.Load())).UTC().Truncate(time.Millisecond)
}

// MaxAhead is how far the timestamp of an entry may be ahead of the nodes' clocks. The state machine takes its time
// from these timestamps, so an entry that is far ahead would make idempotency keys expire early. It would also stop
// that time from advancing, so that convictions far apart would count as within one hour, and lead to quarantine.
const MaxAhead = cluster.MaxAhead
