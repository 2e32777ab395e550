// Package delay makes packets late, for networks that are slow on purpose: those of drills and
// those of tests. It starts no goroutines but those of timers.
package delay

import (
	"slices"
	"sync"
	"time"
)

// Line holds packets that are late and delivers each when it is due. Of packets that are due
// at the same time, the one added first comes first. It is safe for concurrent use, but deliver
// must not wait for a caller of Add.
type Line struct {
	limit int // in bytes

	mu     sync.Mutex
	queue  []delayed // in the order in which they are due
	bytes  int
	timer  *time.Timer // for the first of them
	closed bool
}

type delayed struct {
	due     time.Time
	size    int
	deliver func()
}

// NewLine returns a line that holds at most limit bytes.
func NewLine(limit int) *Line { return &Line{limit: limit} }

// Add calls deliver after a delay. If it returns false, the line is full and the packet is lost, as
// in a router.
func (l *Line) Add(delay time.Duration, size int, deliver func()) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || l.bytes+size > l.limit {
		return false
	}
	due := time.Now().Add(delay)
	at, _ := slices.BinarySearchFunc(l.queue, due, func(earlier delayed, due time.Time) int {
		if earlier.due.After(due) {
			return 1
		}
		return -1
	})
	l.queue = slices.Insert(l.queue, at, delayed{due, size, deliver})
	l.bytes += size
	if at == 0 {
		l.scheduleLocked(delay)
	}
	return true
}

// scheduleLocked delivers what is due after a delay.
func (l *Line) scheduleLocked(delay time.Duration) {
	if l.timer != nil {
		l.timer.Stop()
	}
	l.timer = time.AfterFunc(delay, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.deliverLocked(time.Now())
		if len(l.queue) > 0 {
			l.scheduleLocked(time.Until(l.queue[0].due))
		}
	})
}

// deliverLocked delivers what is due until a time.
func (l *Line) deliverLocked(until time.Time) {
	count := 0
	for count < len(l.queue) && !l.queue[count].due.After(until) {
		l.queue[count].deliver()
		l.bytes -= l.queue[count].size
		count++
	}
	l.queue = slices.Delete(l.queue, 0, count)
}

// Close delivers all packets at once. Packets that are added later are lost.
func (l *Line) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	if last := len(l.queue) - 1; last >= 0 {
		l.deliverLocked(l.queue[last].due)
	}
}
