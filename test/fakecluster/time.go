package fakecluster

import (
	"time"

	"dems/cluster"
)

// EndDue ends the holds and sales that are due by now, as a leader does by itself.
func (c *Cluster) EndDue() error { return c.EndDueAt(time.Now()) }

// EndDueAt is EndDue for a test that chooses the times of its commands.
func (c *Cluster) EndDueAt(now time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	now = now.UTC().Truncate(time.Millisecond)
	_, err := c.applyLocked(cluster.Entry{Kind: cluster.TimeEntry, Time: cluster.Time{AtLeast: now, AtMost: now}})
	return err
}
