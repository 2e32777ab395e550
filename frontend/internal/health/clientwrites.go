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
	// victimMemory is how long a bug counts that has hit another victim than the last one. It takes two victims, so that one
	// customer who keeps trying raises no alarm. This is below the delay of the alarm, too.
	victimMemory = 2 * failureMemory
	// successMemory is how long a success shows that writes work.
	successMemory = 2 * time.Second
	// busyMemory is how long after a success timeouts show only that the front end is busy. It is the time that a client
	// waits by default, so a write that began after the success and waited that long still counts.
	busyMemory = 10 * time.Second
)

// ClientWrites follows what clients get for their writes. It notices failures that neither polls nor probes show, such
// as a bug that every booking hits. Those do not affect /readyz, because a load balancer would drop all front ends,
// although they still serve reads. The zero value is ready for concurrent use.
type ClientWrites struct {
	successes   atomic.Uint64 // writes that the nodes have accepted or rejected
	accepted    atomic.Uint64
	succeededAt atomic.Int64 // the last success, in Unix milliseconds

	mu       sync.Mutex
	after    uint64 // the value of successes when the failures began
	failures int
	lastAt   time.Time
	lastCode dems.Code
	bugs     bugs
}

// Attempt is a write that has begun.
type Attempt struct {
	writes    *ClientWrites
	began     time.Time
	successes uint64
}

// Begin returns the attempt on which the caller notes the outcome of a write.
func (w *ClientWrites) Begin() Attempt { return Attempt{w, time.Now(), w.successes.Load()} }

// Answered notes the result that a majority has returned for command.
func (a Attempt) Answered(command *dems.Command, result *dems.Result) {
	w := a.writes
	switch result.Code {
	case dems.CommandFailed, dems.Internal:
		w.noteBug(victimOf(command), result.Code)
	case dems.RateLimited, dems.Unavailable: // the nodes have not tried the command
	default:
		// A rejection by the booking rules shows that writes reach the nodes, and in a sold-out rush nothing else does.
		// But like a replay, it does not show that a valid write would get past a bug.
		w.successes.Add(1)
		w.succeededAt.Store(time.Now().UnixMilli())
		if result.Code == dems.OK && !result.Replayed {
			w.accepted.Add(1)
		}
	}
}

// victim is the customer whose write has hit a bug. For a write without a customer, it is the user and the event.
type victim struct {
	user  dems.UserID
	event dems.EventKey
}

func victimOf(command *dems.Command) victim {
	if command.Customer != (dems.UserID{}) {
		return victim{user: command.Customer}
	}
	return victim{user: command.By, event: command.Event}
}

// bugs describes the writes that have hit a bug since the last accepted one.
type bugs struct {
	after   uint64 // the value of ClientWrites.accepted when they began
	last    victim
	code    dems.Code
	lastAt  time.Time
	otherAt time.Time // when a bug last hit another victim than last; zero if none has
}

func (w *ClientWrites) noteBug(v victim, code dems.Code) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if accepted := w.accepted.Load(); w.bugs.after != accepted {
		w.bugs = bugs{after: accepted}
	}
	if v != w.bugs.last {
		w.bugs.otherAt = w.bugs.lastAt
	}
	w.bugs.last = v
	w.bugs.code = code
	w.bugs.lastAt = time.Now()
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
func (w *ClientWrites) areSucceeding() bool { return w.sinceSuccess() < successMemory }

func (w *ClientWrites) sinceSuccess() time.Duration {
	return time.Since(time.UnixMilli(w.succeededAt.Load())).Abs() // the clock may have been set back
}

// keepFailing reports whether the latest valid writes have all failed, and returns the error code of the last one.
func (w *ClientWrites) keepFailing() (dems.Code, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()

	b := &w.bugs
	if b.after == w.accepted.Load() && time.Since(b.lastAt) < failureMemory && time.Since(b.otherAt) < victimMemory {
		return b.code, true
	}

	// In a rush, impatient clients time out between any two successes. The alarm would add up those moments.
	if w.lastCode != dems.NoMajority && w.sinceSuccess() < busyMemory {
		return w.lastCode, false
	}
	return w.lastCode, w.failures >= failuresInARow && w.after == w.successes.Load() && time.Since(w.lastAt) < failureMemory
}

// forget drops the failures so far.
func (w *ClientWrites) forget() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failures = 0
	w.bugs = bugs{}
}
