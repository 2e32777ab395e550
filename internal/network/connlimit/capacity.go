package connlimit

import "time"

// maxClosing is how many displaced connections may still hold their memory. Only an overloaded server takes so long to
// release them, and each further newcomer would make it grow.
const maxClosing = 256

// resizeLocked lowers the limit on all connections to the current capacity, or raises it again.
func (l *Limiter) resizeLocked() {
	if l.hooks.Capacity != nil {
		l.all.limit = min(l.limits.Total, l.hooks.Capacity())
	}
}

// isLimitedByMemoryLocked reports whether the limit of p is the capacity.
func (l *Limiter) isLimitedByMemoryLocked(p *pool) bool {
	return p == l.all && p.limit < l.limits.Total
}

// addressLimitLocked returns how many connections one address may have. Busy connections never give way, so with
// little memory, one script could otherwise keep everybody else out.
func (l *Limiter) addressLimitLocked() int {
	if l.isLimitedByMemoryLocked(l.all) {
		return min(l.limits.OfAddress, l.all.limit/2)
	}
	return l.limits.OfAddress
}

// shrinkLocked closes one unused connection if there are more than the capacity, as there are after it has fallen.
func (l *Limiter) shrinkLocked() {
	l.resizeLocked()
	if l.all.size <= l.all.limit {
		return
	}
	if spare := l.all.longestIdle(); spare != nil && time.Since(spare.since) >= inUseFor {
		l.turnAwayLocked(spare, l.all, idleAreClosed)
	}
}
