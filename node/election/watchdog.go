package election

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"sync"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/wait"

	"github.com/hashicorp/raft"
)

const (
	// refusalFactor times the limit of a write is how long a leader may refuse every call. It is longer
	// than a handover that fails.
	refusalFactor = 2
	// On a slow disk, the limit of a write is stallFactor times the slowest recent one.
	stallFactor = 3
	// longestWrite is the most that one write counts for. No request would succeed with longer ones, and a
	// disk that has hung for an hour must not stretch the timeouts to days.
	longestWrite = 3 * time.Second
)

// Executor is the state machine as the watchdog sees it. Its methods do not wait for the state.
type Executor interface {
	// Applying returns the index of the entry that it is applying or is stuck at, or 0.
	Applying() uint64
	// IsOutrun reports whether a majority of the voters, without this node, has applied an entry.
	IsOutrun(ctx context.Context, index uint64) bool
	// Stuck returns an error if it takes no more entries.
	Stuck() error
}

// watchdog knows whether this node can write: how long the current write to the Raft log has taken,
// how long the last ones took, how long it has refused calls, and whether its state machine stands still.
// It is safe for concurrent use.
type watchdog struct {
	limit   time.Duration // of a write, on a fast disk
	written func()        // is called after each write; may be nil

	mu       sync.Mutex
	writing  int       // writes that wait or run; the store does one after the other
	since    time.Time // when the first of them began, or the one before it ended
	pace     pace
	refusals refusals
	isOutrun bool
}

// write runs a write and notes how long it takes, also if do ends its goroutine.
func (w *watchdog) write(do func() error) error {
	w.mu.Lock()
	if w.writing++; w.writing == 1 {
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

// limitLocked returns how long a write may take.
func (w *watchdog) limitLocked() time.Duration {
	return max(w.limit, stallFactor*w.pace.recent.slowest())
}

// slowest returns how long the slowest recent write took.
func (w *watchdog) slowest() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.pace.recent.slowest()
}

// slowDisk returns how long a write usually takes if the disk is slow, else 0.
func (w *watchdog) slowDisk() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.pace.isSlow {
		return 0
	}
	return w.pace.recent.median()
}

// untilTrial returns when to try the disk, or to ask again.
func (w *watchdog) untilTrial() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	rest, isInDoubt := w.pace.rest()
	if !isInDoubt || w.writing > 0 {
		return w.limit
	}
	return min(rest-time.Since(w.since), w.limit)
}

// refused notes that the leader has refused a call through its own fault.
func (w *watchdog) refused() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.refusals.add(time.Now(), refusalFactor*w.limitLocked())
}

// succeeded notes that a call has succeeded.
func (w *watchdog) succeeded() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.refusals = refusals{}
}

// outrun notes whether the state machine stands still while those of a majority go on.
func (w *watchdog) outrun(is bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isOutrun = is
}

// fault returns why this node cannot write, or nil.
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

// stalled reports whether this node cannot write.
func (w *watchdog) stalled() bool { return w.fault() != nil }

// remaining returns the least time that has to pass until the disk counts as hanging.
func (w *watchdog) remaining() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.writing == 0 {
		return w.limit
	}
	return min(w.limitLocked()-time.Since(w.since), w.limit)
}

// watchedLog is the Raft log as Raft uses it. It must be used by Raft's goroutines only.
//
// Raft does not expect the log to fail. It panics if it cannot save the term or read an entry, and
// after a failed append it goes on with a log whose end it does not know. So a failure ends the
// goroutine of Raft that meets it. The node has been told by then and stops; the goroutine's
// deferred calls run, so Raft can be shut down.
//
// A failed deletion is the exception. Raft handles that error, and its goroutine for snapshots has
// to live on to answer the one that waits for the snapshot.
//
// The watchdog watches the writes that Raft's main loop waits for. Entries are deleted by another
// goroutine, but a write that waits for that is watched, too.
type watchedLog struct {
	Log
	watchdog *watchdog
}

// exitGoroutineOn ends the calling goroutine if there is an error.
func exitGoroutineOn(err error) error {
	if err != nil {
		runtime.Goexit()
	}
	return nil
}

func (l watchedLog) GetLog(index uint64, entry *raft.Log) error {
	err := l.Log.GetLog(index, entry)
	if errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	return exitGoroutineOn(err)
}

func (l watchedLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l watchedLog) StoreLogs(entries []*raft.Log) error {
	return exitGoroutineOn(l.watchdog.write(func() error { return l.Log.StoreLogs(entries) }))
}

func (l watchedLog) Set(key, value []byte) error {
	return exitGoroutineOn(l.watchdog.write(func() error { return l.Log.Set(key, value) }))
}

func (l watchedLog) SetUint64(key []byte, value uint64) error {
	return exitGoroutineOn(l.watchdog.write(func() error { return l.Log.SetUint64(key, value) }))
}

// watchWrites asks the peers to take over, again and again, while this node leads and cannot write.
// Each peer probes this node, which answers that it does not lead.
func (e *election) watchWrites() {
	var stall condition.Condition
	for wait.For(e.config.Work, max(e.watchdog.remaining(), e.config.StallTimeout/10)) {
		fault := e.watchdog.fault()
		if e.raft.State() != raft.Leader || fault == nil {
			stall.Clear(e.config.Logger, "this node no longer holds up writes: it has recovered, or another node has taken over")
			continue
		}
		term := e.raft.CurrentTerm()
		stall.Report(e.config.Logger, slog.LevelError,
			"this node is the leader but cannot write; sales are paused until it recovers or another node takes over",
			"term", term, "because", fault)
		ctx, cancel := context.WithTimeout(e.config.Work, agreementTimeout)
		peers := e.config.peers().IDs()
		for range e.ask(ctx, cluster.Suspicion{Leader: e.config.Node.Node, Term: term}, peers) {
			// Peers that agree act on their own.
		}
		cancel()
	}
}

// watchExecutor tells the watchdog when this node leads and has been at one entry for StallTimeout, although a majority
// is past it. If the entry takes long on every node, another leader would do no better.
func (e *election) watchExecutor() {
	executor, ctx := e.config.Executor, e.config.Work
	var index uint64
	var since time.Time
	for executor != nil && wait.For(ctx, e.config.StallTimeout/2) {
		if present := executor.Applying(); present != index {
			index, since = present, time.Now()
		}

		standsStill := index != 0 && time.Since(since) >= e.config.StallTimeout
		e.watchdog.outrun(standsStill && e.raft.State() == raft.Leader && executor.IsOutrun(ctx, index))
	}
}
