package election

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// A leader is stalled once it has rejected every call for refusalFactor times the write timeout (see limitLocked).
	// That is longer than a failed handover, during which it also rejects them.
	refusalFactor = 2
	// The write timeout is stallFactor times the duration of the slowest recent write, but at least StallTimeout.
	stallFactor = 3
	// longestWrite caps the duration that is recorded for a write. No request would succeed with slower writes, and
	// a disk that has hung for an hour must not stretch the timeouts to days.
	longestWrite = 3 * time.Second
)

// watchdog measures the writes to the Raft log, and decides whether this node is stalled. It is stalled if a write
// hangs, if it has rejected every call for a while, or if its state machine is stuck at an entry that a majority
// has applied. fix_stalled_leader.go acts on that. A watchdog is safe for concurrent use.
type watchdog struct {
	limit     time.Duration // for a write on a fast disk; also the longest time between two looks at the disk
	tolerance time.Duration // is added to limit for a write; see Settings.PauseTolerance
	written   func()        // is called after each write; may be nil

	mu       sync.Mutex
	writing  int       // how many writes are waiting or running; the store does one at a time
	since    time.Time // when the running write began or, if there is none, when the last one ended
	pace     pace
	refusals refusals
	isOutrun bool // see outrun
}

// write calls do, which writes to the log, and records its duration, even if do ends the goroutine.
func (w *watchdog) write(do func() error) error {
	w.mu.Lock()
	w.writing++
	if w.writing == 1 {
		w.since = time.Now()
	}
	w.mu.Unlock()
	defer func() {
		w.mu.Lock()
		now := time.Now()
		w.pace.add(now, min(now.Sub(w.since), longestWrite))
		w.writing--
		w.since = now
		w.mu.Unlock()

		if w.written != nil {
			w.written()
		}
	}()
	return do()
}

// limitLocked returns how long a write may take before it counts as hanging.
func (w *watchdog) limitLocked() time.Duration {
	return max(w.limit+w.tolerance, stallFactor*w.pace.recent.slowest())
}

// slowest returns how long the slowest recent write took.
func (w *watchdog) slowest() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.pace.recent.slowest()
}

// usualOrRunning returns the median duration of the recent writes, or that of the running write if it is longer. Unlike
// slowest, it forgets a single slow write as soon as that is over.
func (w *watchdog) usualOrRunning() (took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.pace.recent) > 0 {
		took = w.pace.recent.median()
	}
	if w.writing > 0 {
		took = max(took, time.Since(w.since))
	}
	return took
}

// slowDisk returns the median duration of the recent writes if the disk is slow, and otherwise 0.
func (w *watchdog) slowDisk() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.pace.isSlow {
		return 0
	}
	return w.pace.recent.median()
}

// untilTimingWrite returns how long tryDisk should wait before it asks again. Zero or less means that a timing write is
// due.
func (w *watchdog) untilTimingWrite() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	rest, isInDoubt := w.pace.rest()
	if !isInDoubt || w.writing > 0 {
		return w.limit
	}
	return min(rest-time.Since(w.since), w.limit)
}

// refused records that the leader has rejected a call through its own fault.
func (w *watchdog) refused() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.refusals.add(time.Now(), refusalFactor*w.limitLocked())
}

// succeeded records that a call has succeeded.
func (w *watchdog) succeeded() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.refusals = refusals{}
}

// outrun records whether the state machine is stuck at an entry that a majority has applied.
func (w *watchdog) outrun(is bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isOutrun = is
}

// fault returns why this node is stalled, or nil.
func (w *watchdog) fault() error {
	w.mu.Lock()
	defer w.mu.Unlock()

	now, limit := time.Now(), w.limitLocked()
	switch {
	case w.writing > 0 && now.Sub(w.since) >= limit:
		return errStalled
	case w.refusals.areLasting(now, refusalFactor*limit):
		return errRefusing
	case w.isOutrun:
		return errOutrun
	}
	return nil
}

// stalled reports whether this node is stalled. fault returns the reason.
func (w *watchdog) stalled() bool { return w.fault() != nil }

// remaining returns a lower bound on the time until the disk can count as hanging.
func (w *watchdog) remaining() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.writing == 0 {
		return w.limit
	}
	return min(w.limitLocked()-time.Since(w.since), w.limit)
}

// refusals is a series of calls that the leader has rejected, with no success in between. The zero value is empty.
type refusals struct {
	first, last time.Time
}

// add records a rejection at now. After a pause longer than gap, it begins a new series.
func (r *refusals) add(now time.Time, gap time.Duration) {
	if now.Sub(r.last) > gap {
		r.first = now
	}
	r.last = now
}

// areLasting reports whether the series spans at least duration, and its last rejection is more recent than that.
// The second condition lets a leader that nobody could replace try again after a while.
func (r *refusals) areLasting(now time.Time, duration time.Duration) bool {
	return r.last.Sub(r.first) >= duration && now.Sub(r.last) < duration
}

// timedLog is a log whose writes a watchdog measures. Deletions are not measured, because compaction runs outside
// Raft's main loop. If a deletion holds up a write, it counts towards that write's duration.
type timedLog struct {
	Log
	watchdog *watchdog
}

func (l timedLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l timedLog) StoreLogs(entries []*raft.Log) error {
	return l.watchdog.write(func() error { return l.Log.StoreLogs(entries) })
}

func (l timedLog) Set(key, value []byte) error {
	return l.watchdog.write(func() error { return l.Log.Set(key, value) })
}

func (l timedLog) SetUint64(key []byte, value uint64) error {
	return l.watchdog.write(func() error { return l.Log.SetUint64(key, value) })
}
