package quorum

import (
	"testing"
	"time"
)

func TestWritesKeepFailingUntilOneSucceeds(t *testing.T) {
	var w Writes
	now := time.Unix(1000, 0)
	equal(t, false, w.ProbeDue(now))

	for range failuresToFail {
		equal(t, false, w.KeepFailing())
		w.Failed(now)
		equal(t, true, w.InDoubt())
	}
	w.Polled(true)
	equal(t, true, w.KeepFailing())
	equal(t, false, w.ProbeDue(now.Add(probePause-1)))
	equal(t, true, w.ProbeDue(now.Add(probePause)))

	w.Succeeded(now)
	equal(t, false, w.KeepFailing())
	equal(t, false, w.ProbeDue(now.Add(probePause)))
}

func TestWritesOutweighFailingPolls(t *testing.T) {
	var w Writes
	now := time.Unix(1000, 0)
	w.Succeeded(now)
	equal(t, false, w.OutweighPolls(now))

	w.Polled(false) // a success from before the polls failed proves nothing
	equal(t, false, w.OutweighPolls(now))
	equal(t, false, w.ProbeDue(now))
	equal(t, true, w.ProbeDue(now.Add(probePause)))

	w.Succeeded(now)
	w.Polled(false)
	equal(t, true, w.OutweighPolls(now.Add(successMemory-1)))
	equal(t, false, w.OutweighPolls(now.Add(successMemory)))

	w.Failed(now)
	equal(t, false, w.OutweighPolls(now))
}
