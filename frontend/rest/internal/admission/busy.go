package admission

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// The cluster counts as busy if its log grows by busyEntries within logBusyTime, and then stays busy for another
	// logBusyTime. The threshold is above the few entries that a front end adds for its own purposes. The period is
	// longer than a second because a front end learns of other front ends' entries only once a second.
	busyEntries = 10
	logBusyTime = 2 * time.Second
	// writesBusyTime is how long the front end counts as busy after a small write, because more are likely to follow.
	writesBusyTime = 200 * time.Millisecond
)

// logWatch detects whether the cluster is busy with writes from any front end, by watching the Raft log grow.
type logWatch struct {
	logIndex func() uint64

	mu    sync.Mutex
	index uint64 // the log index at the start of the current measuring period
	// counted is when that period started.
	counted time.Time
	busy    time.Time // the cluster counts as busy until this time
}

// isBusy reports whether the log has grown quickly within the last logBusyTime. It samples the log index only when it
// is called.
func (w *logWatch) isBusy() bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	index, now := w.logIndex(), time.Now()
	passed := now.Sub(w.counted)
	// If the last sample is old, require proportionally more entries.
	hasGrown := index > w.index && index-w.index >= busyEntries*uint64(1+passed/logBusyTime)
	if hasGrown {
		w.busy = now.Add(logBusyTime)
	}
	if hasGrown || passed >= logBusyTime {
		w.index, w.counted = index, now
	}
	return now.Before(w.busy)
}

// writeWatch detects whether this front end is receiving small writes, which are those that are neither large orders
// nor lines of a batch stream. The zero value is ready to use.
type writeWatch struct {
	last atomic.Int64 // Unix nanoseconds
}

func (w *writeWatch) note() { w.last.Store(time.Now().UnixNano()) }

// isBusy reports whether a small write has arrived within the last writesBusyTime.
func (w *writeWatch) isBusy() bool {
	return time.Since(time.Unix(0, w.last.Load())).Abs() < writesBusyTime
}
