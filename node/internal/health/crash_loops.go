package health

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"dems/cluster"
)

// A front end raises an alert once a problem has lasted for some time. Those timers are in its memory, so a front end
// that keeps crashing never raises one about itself. But it registers at every start, and every node applies that
// entry. The nodes therefore measure how long the crashes have lasted.

const (
	// Two starts of a front end belong to the same crash loop if they are less than loopGap apart.
	loopGap = time.Minute
	// loopTime is how long a loop has to last before it is reported. It equals the delay of the alert for an unhealthy
	// server.
	loopTime = 5 * time.Minute
	// Up to harmlessRestarts consecutive restarts are not reported, however long they take, because an operator may
	// cause that many.
	harmlessRestarts = 10
	// maxNamedFrontEnds is how many front ends the text of the problem lists.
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

// Note records the start of a front end from its registration r. The caller passes registrations in log order.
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
