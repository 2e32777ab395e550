//go:build linux

package faults

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"dems/test/internal/harness"
)

// TestSlowReplayGetsMoreTime restarts a node whose replay of an acknowledged order takes longer than hangLimit. The
// node exits twice, and then allows more time. Throttling the process would be unreliable, because the node hardly
// counts time in which it does not run. Instead, the order "slow" of sharedBugs waits for as long as a file exists.
func TestSlowReplayGetsMoreTime(t *testing.T) {
	t.Parallel()
	blockingFile := filepath.Join(t.TempDir(), "brake")
	c := harness.StartProcessesWith(t, harness.DemsdWith(t, sharedBugs()...), 1, "SLOW_WHILE="+blockingFile)
	c.Demsctl("--user", "TORM0001", "event", "add", "seminar/TORM100531", "--capacity", "1")
	c.Demsctl("--user", "TORC0001", "order", "put", "slow", "seminar/TORM100531")
	c.Kill("n1")
	harness.MustSucceed(t, os.WriteFile(blockingFile, nil, 0o600))

	for range 2 { // these tries have the usual limit
		c.Start("n1")
		select {
		case <-c.Child("n1").Ended:
		case <-time.After(bugDeadline):
			t.Fatal("the node has not taken the order for a hang")
		}
	}

	c.Start("n1")
	harness.Eventually(t, bugDeadline, "the status shows the longer try", func() error {
		return checkContains(c.Try("cluster", "status", "-o", "json").Stdout, `"stuck"`, "keeps trying with more time")
	})
	time.Sleep(hangLimit * 3 / 2) // this would have ended an earlier try
	harness.MustSucceed(t, os.Remove(blockingFile))

	c.WaitHealthy(bugDeadline)
	harness.MustSucceed(t, checkContains(c.Try("--user", "TORC0001", "order", "show", "slow").Stdout, "TORM100531"))
}
