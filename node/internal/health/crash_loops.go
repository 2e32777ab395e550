package health

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"dems/cluster"
)

// The timers of the alarm are in a front end's memory, so a front end that keeps crashing cannot time its own crashes.
// But it registers at every start, and every node applies that entry. The nodes therefore keep the time for it.

const (
	// loopGap is how long a front end has to run, so that its next start does not continue a loop.
	loopGap = time.Minute
	// loopTime is how long a loop has to last. It is the delay of the alarm for an unhealthy server.
	loopTime = 5 * time.Minute
	// harmlessRestarts is how many restarts in a row are no loop, however long they take. An operator may cause them.
	harmlessRestarts = 10
	// maxNamedFrontEnds is how many front ends the problem names.
	maxNamedFrontEnds = 8
)

// CrashLoops notices front ends that start again and again. Its methods are safe for concurrent use.
type CrashLoops struct {
	Now func() time.Time

	mu        sync.Mutex
	frontEnds map[string]starts
}

// starts is a series of starts of one front end, with less than loopGap between them. The times are those in the
// registrations, so a node that replays its log does not mistake an old series for a new one. A restarted node counts
// only the starts since its last snapshot.
type starts struct {
	first, last time.Time
	restarts    int
}

// Note takes the registration of a front end. The caller passes them in the order of the log.
func (c *CrashLoops) Note(r cluster.Registration) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.frontEnds == nil {
		c.frontEnds = map[string]starts{}
	}
	if len(c.frontEnds) > cluster.MaxRegistrations { // front ends in containers may have a new ID at each start
		maps.DeleteFunc(c.frontEnds, func(_ string, s starts) bool { return !c.isRecent(s) })
	}

	s := c.frontEnds[r.ID]
	switch gap := r.Time.Sub(s.last); {
	case gap == 0: // the front end has proposed the same entry twice
	case gap > 0 && gap < loopGap:
		s.last = r.Time
		s.restarts++
	default:
		s = starts{first: r.Time, last: r.Time}
	}
	c.frontEnds[r.ID] = s
}

// isRecent reports whether s may still continue. The front end's clock may be ahead of this node's.
func (c *CrashLoops) isRecent(s starts) bool { return c.Now().Sub(s.last).Abs() < loopGap }

// Problem returns the problem CrashLoop, or nil.
func (c *CrashLoops) Problem() *cluster.Problem {
	c.mu.Lock()
	defer c.mu.Unlock()

	var looping []string
	for id, s := range c.frontEnds {
		if s.restarts > harmlessRestarts && s.last.Sub(s.first) >= loopTime && c.isRecent(s) {
			looping = append(looping, id)
		}
	}
	if looping == nil {
		return nil
	}

	slices.Sort(looping)
	return new(cluster.Problemf(cluster.CrashLoop, "These front ends have kept restarting for at least %.0f minutes: %s. "+
		"Look for the cause in their logs, and check whether their servers are out of memory.",
		loopTime.Minutes(), strings.Join(looping[:min(len(looping), maxNamedFrontEnds)], ", ")))
}
