package quorum

import "time"

const (
	// failuresToFail is the number of consecutive failed writes after which KeepFailing reports true.
	failuresToFail = 2
	// successMemory is how long OutweighPolls reports true after a successful write.
	successMemory = 5 * time.Second
	// probePause is the minimum time between the end of a write and the next probe (a test write). Readiness checks
	// start probes, so this limits how many writes their callers can cause.
	probePause = time.Second
)

// Writes tracks whether a front end can write. It combines the outcomes of writes with the front end's polls of the
// nodes' status. The polls can find a majority and a leader although writes fail, and can miss them although writes
// succeed, so the outcomes take precedence. The zero Writes is ready to use.
type Writes struct {
	pollsFail bool
	failures  int       // since the last success
	succeeded time.Time // the last success since polls began to fail; zero if none
	ended     time.Time // the last outcome
}

// Polled records whether polls have found a majority and a leader.
func (w *Writes) Polled(found bool) {
	if !w.pollsFail { // a success from before the polls began to fail must not outweigh them
		w.succeeded = time.Time{}
	}
	w.pollsFail = !found
}

// Succeeded records that a majority has returned a result for a write. A rejection, such as event_full, counts too.
func (w *Writes) Succeeded(now time.Time) {
	w.failures = 0
	w.succeeded = now
	w.ended = now
}

// Failed records that no majority has returned a result for a write.
func (w *Writes) Failed(now time.Time) {
	w.failures++
	w.succeeded = time.Time{}
	w.ended = now
}

// InDoubt reports whether the last poll or the last write has failed. While it is false, callers need not call
// Succeeded.
func (w *Writes) InDoubt() bool { return w.pollsFail || w.failures > 0 }

// KeepFailing reports whether the last failuresToFail writes have all failed. It stays true until a write succeeds.
func (w *Writes) KeepFailing() bool { return w.failures >= failuresToFail }

// OutweighPolls reports whether writes succeed although polls fail.
func (w *Writes) OutweighPolls(now time.Time) bool {
	return w.pollsFail && !w.succeeded.IsZero() && now.Sub(w.succeeded) < successMemory
}

// ProbeDue reports whether the front end should send a probe: InDoubt is true, and no write has finished within
// probePause.
func (w *Writes) ProbeDue(now time.Time) bool { return w.InDoubt() && now.Sub(w.ended) >= probePause }
