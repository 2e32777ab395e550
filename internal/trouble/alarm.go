package trouble

import (
	"time"

	"dems/cluster"
)

const (
	// NoteInterval is how often Alarm.Note has to be called, so that it can tell one long failure from two short ones.
	NoteInterval = 5 * time.Second

	// rebootTime is how long a server may be unhealthy before that raises the alarm.
	rebootTime = 5 * time.Minute
	// outageTime is how long a front end may be unable to write. With several nodes, no reboot of one server explains that.
	outageTime = time.Minute
	// resetTime is how long a server has to be healthy before its timer is reset.
	resetTime = time.Minute
)

// Alarm decides whether to call somebody. The zero value is ready to use, by one goroutine at a time.
type Alarm struct {
	timers  map[timerKey]*timer
	outages map[string]*outages // by server
	noted   time.Time           // when Note was last called
}

// timerKey gives each server one timer for each urgency.
type timerKey struct {
	server  string
	urgency Urgency
}

// timer adds up the time for which a server has been unhealthy, until it has been healthy for resetTime. Prometheus
// rules cannot add up interrupted periods like this, so they read the alarm from a metric.
type timer struct {
	total        time.Duration
	healthySince time.Time // zero while the server is unhealthy
	isRaised     bool
}

// Note takes the status at now, and reports whether the alarm is raised.
func (a *Alarm) Note(status cluster.Status, now time.Time) (isRaised bool) {
	found := findingsOf(status)
	a.noteOutages(found, now)

	unhealthy := map[timerKey]bool{}
	for _, f := range found {
		unhealthy[timerKey{f.server, f.urgency}] = true
	}

	for key, t := range a.timers {
		t.advance(a.noted, now, unhealthy[key])
		if !t.healthySince.IsZero() && now.Sub(t.healthySince) >= resetTime {
			delete(a.timers, key)
		}
	}
	a.noted = now

	if a.timers == nil {
		a.timers = map[timerKey]*timer{}
	}
	for key := range unhealthy {
		if a.timers[key] == nil {
			a.timers[key] = &timer{}
		}
		a.timers[key].healthySince = time.Time{}
	}

	for key, t := range a.timers {
		t.isRaised = t.isRaised || t.total >= delay(key.urgency, status)
		isRaised = isRaised || t.isRaised
	}
	return isRaised || a.Problems() != nil
}

// advance accounts for the time between two calls of Note. isUnhealthy is what the second one has found.
func (t *timer) advance(before, now time.Time, isUnhealthy bool) {
	if !t.healthySince.IsZero() {
		return
	}

	end := now
	if !isUnhealthy {
		end = recoveryTime(before, now)
		t.healthySince = end
	}
	t.total += end.Sub(before)
}

// recoveryTime returns when a server counts as recovered if it was failing at before and is healthy at now. Nobody saw
// the moment. If this process was suspended in between, that time must not count as a failure.
func recoveryTime(before, now time.Time) time.Time {
	return before.Add(min(now.Sub(before), NoteInterval))
}

// delay returns how much unhealthy time raises the alarm.
func delay(urgency Urgency, status cluster.Status) time.Duration {
	switch {
	case urgency == Immediate:
		return 0
	case urgency == Outage && !isSingleServer(status):
		return outageTime
	}
	return rebootTime
}

// isSingleServer reports whether the cluster has one node, whose reboot necessarily stops sales.
func isSingleServer(status cluster.Status) bool { return Members(status.Nodes) == 1 }

// Members returns how many of nodes have joined the cluster. A node that is being replaced still counts.
func Members(nodes []cluster.NodeView) (count int) {
	for _, node := range nodes {
		if node.Phase != cluster.Joining {
			count++
		}
	}
	return count
}
