package trouble

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dems/cluster"
)

// A server that is healthy for a minute resets its timers. So the timers miss a server that is down most of the time,
// but for less than five minutes in a row.

const (
	// A server needs attention after leastOutages outages within outageWindow, if they exceed outageTotal together.
	leastOutages = 3
	outageTotal  = 6 * time.Minute
	outageWindow = time.Hour
	// leastOutage is the shortest time that counts as an outage. An election or a restart takes less.
	leastOutage = 15 * time.Second
	// outageMemory is how long that still counts after the last outage.
	outageMemory = 10 * time.Minute
)

// outages are the recent outages of one server.
type outages struct {
	spans  []span // the oldest first
	isDown bool   // the last span has not ended
	metAt  time.Time
}

type span struct{ from, to time.Time }

func (s span) length() time.Duration { return s.to.Sub(s.from) }

// note accounts for the time between two calls of Alarm.Note. isDown is what the second one has found.
func (o *outages) note(before, now time.Time, isDown bool) {
	switch {
	case o.isDown && isDown:
		o.spans[len(o.spans)-1].to = now
	case o.isDown:
		o.spans[len(o.spans)-1].to = recoveryTime(before, now)
	case isDown:
		o.spans = append(o.spans, span{now, now})
	}

	hasGrown := (o.isDown || isDown) && o.spans[len(o.spans)-1].length() >= leastOutage
	o.isDown = isDown

	windowStart := now.Add(-outageWindow)
	o.spans = slices.DeleteFunc(o.spans, func(s span) bool { return s.to.Before(windowStart) })
	count, total := 0, time.Duration(0)
	for _, s := range o.spans {
		if s.length() >= leastOutage {
			count++
			total += min(s.length(), s.to.Sub(windowStart))
		}
	}

	if hasGrown && count >= leastOutages && total > outageTotal {
		o.metAt = now
	}
}

// noteOutages updates the outages of all servers, given what is found at now.
func (a *Alarm) noteOutages(found []finding, now time.Time) {
	if a.outages == nil {
		a.outages = map[string]*outages{}
	}

	isDown := map[string]bool{}
	for _, f := range found {
		if !f.isOutage() {
			continue
		}
		isDown[f.server] = true
		if a.outages[f.server] == nil {
			a.outages[f.server] = &outages{}
		}
	}

	for server, o := range a.outages {
		o.note(a.noted, now, isDown[server])
		if len(o.spans) == 0 {
			delete(a.outages, server)
		}
	}
}

// isOutage reports whether a server with this row is not doing its work.
func (r row) isOutage() bool {
	return r.urgency == Outage || r.urgency == Degraded && r.code != cluster.CannotRestart && r.code != cluster.WrongReads
}

// Problems returns the problem RepeatedOutages as of the last call of Note, or nothing. Note does not depend on finding it
// in the status.
func (a *Alarm) Problems() []cluster.Problem {
	var servers []string
	for _, server := range slices.Sorted(maps.Keys(a.outages)) {
		if a.noted.Sub(a.outages[server].metAt) < outageMemory {
			servers = append(servers, server)
		}
	}
	if servers == nil {
		return nil
	}

	limits := fmt.Sprintf("at least %d times within an hour, for more than %.0f minutes in total", leastOutages, outageTotal.Minutes())
	return []cluster.Problem{cluster.Problemf(cluster.RepeatedOutages,
		"These have been out of service %s: %s. Look for the cause in their logs.", limits, strings.Join(servers, ", "))}
}
