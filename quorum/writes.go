package quorum

import "time"

const (
	// failuresToFail is how many writes fail in a row until writes keep failing.
	failuresToFail = 2
	// successMemory is how long a write that succeeded outweighs polls that fail.
	successMemory = 5 * time.Second
	// probePause is the least time from the end of a write to a probe. It bounds what anybody can have
	// written by asking for readiness.
	probePause = time.Second
)

// Writes says whether a front end can write. Polls can find a majority and a leader while writes
// fail, and miss them while writes succeed, so the outcomes of writes count for more. The zero Writes
// is ready to use.
type Writes struct {
	pollsFail bool
	failures  int       // since the last success
	succeeded time.Time // the last success since polls began to fail; zero if none
	ended     time.Time // the last outcome
}

// Polled notes whether polls have found a majority and a leader.
func (w *Writes) Polled(found bool) {
	if !w.pollsFail {
		w.succeeded = time.Time{}
	}
	w.pollsFail = !found
}

// Succeeded notes that a majority has answered a write. A refusal by the rules is an answer.
func (w *Writes) Succeeded(now time.Time) {
	w.failures = 0
	w.succeeded = now
	w.ended = now
}

// Failed notes that no majority has answered a write.
func (w *Writes) Failed(now time.Time) {
	w.failures++
	w.succeeded = time.Time{}
	w.ended = now
}

// InDoubt reports whether a success would change anything.
func (w *Writes) InDoubt() bool { return w.pollsFail || w.failures > 0 }

// KeepFailing reports whether writes keep failing. Only a success ends that, not time.
func (w *Writes) KeepFailing() bool { return w.failures >= failuresToFail }

// OutweighPolls reports whether writes succeed although polls fail.
func (w *Writes) OutweighPolls(now time.Time) bool {
	return w.pollsFail && !w.succeeded.IsZero() && now.Sub(w.succeeded) < successMemory
}

// ProbeDue reports whether the front end has to try a write of its own, because there is doubt and
// no client's write settles it.
func (w *Writes) ProbeDue(now time.Time) bool { return w.InDoubt() && now.Sub(w.ended) >= probePause }
