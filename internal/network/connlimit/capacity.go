package connlimit

import "net/http"

// A connection is pending until its TLS handshake is computed or its first request arrives, and established from then
// on. Hooks.Capacity says how many established connections fit into the memory. Pending ones need much less, so a crowd
// that is larger than the capacity can wait, and is served by turns.

// StateQueued is the state that a listener reports for a connection that waits for its handshake. Such a connection is
// pending, but not idle.
const StateQueued http.ConnState = -1

const (
	// pendingPerEstablished is how many pending connections need as much memory as an established one.
	pendingPerEstablished = 4
	// openPerCapacity times the capacity may be open in total. That leaves a third of the memory for established
	// connections when the most are pending.
	openPerCapacity = 3
)

// resizeLocked adapts the limits to the current capacity.
func (l *Limiter) resizeLocked() {
	if l.hooks.Capacity == nil {
		return
	}
	capacity := min(l.hooks.Capacity(), openPerCapacity*l.limits.Total) // more would change nothing, but could overflow
	l.all.limit = min(l.limits.Total, openPerCapacity*capacity)

	// After the capacity has fallen, the pending connections alone can exceed it. They still have to be served.
	pending := l.all.size - l.established.size
	l.established.limit = max(capacity-pending/pendingPerEstablished, capacity/openPerCapacity)
}

// makeRoomLocked closes idle established connections until extra more of them fit, and reports whether they do. It isn't
// called while accepting a connection, which has to be fast, or the kernel's queue would overflow and drop doors too.
func (l *Limiter) makeRoomLocked(extra int) bool {
	l.resizeLocked()
	for l.established.size+extra > l.established.limit {
		spare := l.established.longestIdle()
		if spare == nil {
			return false
		}
		l.turnAwayLocked(spare, l.established, idleAreClosed)
	}
	return true
}

// establishLocked counts known, which is not idle, as established. It closes known if there is no room for it.
func (l *Limiter) establishLocked(known *connection) {
	if !l.makeRoomLocked(1) {
		l.turnAwayLocked(known, l.established, newAreClosed)
		return
	}
	known.ofEstablished.enter(l.established, known)
	known.ofEstablished.wake()
}
