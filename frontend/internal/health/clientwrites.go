package health

import (
	"sync"
	"sync/atomic"
	"time"

	"dems"
)

const (
	// leastWait is how long a write has to wait before an error counts as a failure. A faster error means that the front
	// end has shed load, or that the client has left.
	leastWait = time.Second
	// failuresInARow is how many failures show that writes keep failing.
	failuresInARow = 2
	// failureMemory is how long the last failure counts. It is well below the delay of the alarm, so a few failures in an
	// otherwise idle cluster raise none.
	failureMemory = 20 * time.Second
	// successMemory is how long a success shows that writes work.
	successMemory = 2 * time.Second
)

// ClientWrites follows what clients get for their writes. It notices failures that neither polls nor probes show, such
// as a bug that every booking hits. Those do not affect /readyz, because a load balancer would drop all front ends,
// although they still serve reads. The zero value is ready for concurrent use.
type ClientWrites struct {
	successes   atomic.Uint64
	succeededAt atomic.Int64 // the last success, in Unix milliseconds

	mu       sync.Mutex
	after    uint64 // the value of successes when the failures began
	failures int
	lastAt   time.Time
	lastCode dems.Code
}

// Attempt is a write that has begun.
type Attempt struct {
	writes    *ClientWrites
	began     time.Time
	successes uint64
}

// Begin returns the attempt on which the caller notes the outcome of a write.
func (w *ClientWrites) Begin() Attempt { return Attempt{w, time.Now(), w.successes.Load()} }

// Answered notes the result that a majority has returned. It reports whether that is a success.
func (a Attempt) Answered(code dems.Code) bool {
	switch code {
	case dems.CommandFailed, dems.Internal:
		a.fail(code)
		return false
	case dems.RateLimited: // the nodes have not tried the command
		return false
	}
	// A rejection by the booking rules is a success: in a sold-out rush there is no other kind.
	a.writes.successes.Add(1)
	a.writes.succeededAt.Store(time.Now().UnixMilli())
	return true
}

// Failed notes that the write has no result.
func (a Attempt) Failed(err error) {
	if code := dems.CodeOf(err); code == dems.NoMajority || time.Since(a.began) >= leastWait {
		a.fail(code)
	}
}

func (a Attempt) fail(code dems.Code) {
	w := a.writes
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.successes.Load() != a.successes { // other writes have succeeded meanwhile, so the front end is only busy
		return
	}
	if w.after != a.successes {
		w.after = a.successes
		w.failures = 0
	}
	w.failures++
	w.lastAt = time.Now()
	w.lastCode = code
}

// areSucceeding reports whether a write has just succeeded.
func (w *ClientWrites) areSucceeding() bool {
	return time.Since(time.UnixMilli(w.succeededAt.Load())).Abs() < successMemory // the clock may have been set back
}

// keepFailing reports whether the latest writes have all failed, and returns the error code of the last one.
func (w *ClientWrites) keepFailing() (dems.Code, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lastCode, w.failures >= failuresInARow && w.after == w.successes.Load() && time.Since(w.lastAt) < failureMemory
}

// forget drops the failures so far.
func (w *ClientWrites) forget() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failures = 0
}
