package election

import "time"

// refusals follows the calls that a leader refuses through its own fault. The zero value has none.
type refusals struct {
	first, last time.Time // of those since the last call that succeeded
}

// add notes a refusal. After a pause longer than gap, the earlier ones no longer count.
func (r *refusals) add(now time.Time, gap time.Duration) {
	if now.Sub(r.last) > gap {
		r.first = now
	}
	r.last = now
}

// areLasting reports whether the refusals have gone on for a duration, and the last one is no older.
// So a leader that nobody could replace tries again after a while.
func (r *refusals) areLasting(now time.Time, duration time.Duration) bool {
	return r.last.Sub(r.first) >= duration && now.Sub(r.last) < duration
}
