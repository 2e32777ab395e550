package quorum

import (
	"testing"
	"time"
)

// These say whether a front end's polls of the nodes have found a majority and a leader.
const pollsSucceed, pollsFail = true, false

// Writes tracks whether a front end can write. After a failure, a probe is due once probePause has passed.
func TestWritesKeepFailingUntilOneSucceeds(t *testing.T) {
	var w Writes
	now := time.Unix(1000, 0)
	equal(t, false, w.ProbeDue(now))

	for range failuresToFail {
		equal(t, false, w.KeepFailing())
		w.Failed(now)
		equal(t, true, w.InDoubt())
	}
	w.Polled(pollsSucceed) // that does not make up for failed writes
	equal(t, true, w.KeepFailing())
	equal(t, false, w.ProbeDue(now.Add(probePause-1)))
	equal(t, true, w.ProbeDue(now.Add(probePause)))

	w.Succeeded(now)
	equal(t, false, w.KeepFailing())
	equal(t, false, w.ProbeDue(now.Add(probePause)))
}

// Under load, polls can time out although writes succeed. A success then counts for more, until successMemory has
// passed or a write fails.
func TestWritesOutweighFailingPolls(t *testing.T) {
	var w Writes
	now := time.Unix(1000, 0)
	w.Succeeded(now)
	equal(t, false, w.OutweighPolls(now))

	w.Polled(pollsFail) // a success from before the polls failed proves nothing
	equal(t, false, w.OutweighPolls(now))
	equal(t, false, w.ProbeDue(now))
	equal(t, true, w.ProbeDue(now.Add(probePause)))

	w.Succeeded(now)
	w.Polled(pollsFail)
	equal(t, true, w.OutweighPolls(now.Add(successMemory-1)))
	equal(t, false, w.OutweighPolls(now.Add(successMemory)))

	w.Failed(now)
	equal(t, false, w.OutweighPolls(now))
}
