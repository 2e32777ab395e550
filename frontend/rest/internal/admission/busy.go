package admission

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// The cluster is busy for logBusyTime once its log has grown by busyEntries within that time. A front end orders
	// fewer entries for itself, and learns of those of other front ends every second.
	busyEntries = 10
	logBusyTime = 2 * time.Second
	// writesBusyTime is how long after a single write another one is expected.
	writesBusyTime = 200 * time.Millisecond
)

// logWatch notices that the log grows, through any front end.
type logWatch struct {
	logIndex func() uint64

	mu      sync.Mutex
	index   uint64 // at the time counted
	counted time.Time
	busy    time.Time // until then
}

// isBusy reports whether the log has grown quickly since an earlier call, or did so a moment ago.
func (w *logWatch) isBusy() bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	index, now := w.logIndex(), time.Now()
	passed := now.Sub(w.counted)
	hasGrown := index > w.index && index-w.index >= busyEntries*uint64(1+passed/logBusyTime)
	if hasGrown {
		w.busy = now.Add(logBusyTime)
	}
	if hasGrown || passed >= logBusyTime {
		w.index, w.counted = index, now
	}
	return now.Before(w.busy)
}

// writeWatch notices the single writes of this front end. The zero value is ready to use.
type writeWatch struct {
	last atomic.Int64 // Unix nanoseconds
}

func (w *writeWatch) note() { w.last.Store(time.Now().UnixNano()) }

// isBusy reports whether a single write has just come.
func (w *writeWatch) isBusy() bool {
	return time.Since(time.Unix(0, w.last.Load())).Abs() < writesBusyTime
}
