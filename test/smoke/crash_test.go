//go:build linux

package smoke

import (
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"dems/test/conformance"
	"dems/test/internal/harness"
)

// TestConformance runs the scenarios of package conformance against real processes, whose nodes must then agree.
func TestConformance(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir())
	conformance.Run(t, c.REST())
	c.WaitEqual(10 * time.Second)
	c.ExpectEqualCityLogs()
	if err := c.Stop(syscall.SIGTERM); err != nil {
		t.Errorf("ended with %v", err)
	}
}

// TestAllKilled kills every process at once under load, twice, and starts the cluster again on the
// same directory: nothing acknowledged is lost, and no repeated request takes effect twice.
func TestAllKilled(t *testing.T) {
	t.Parallel()
	dataDir := t.TempDir()
	c := harness.StartDev(t, dataDir)
	tr := harness.NewKeptTraffic(t, harness.TrafficWriters, c.REST())
	for round := range 2 {
		tr.Start()
		tr.WaitFor(5000) // responses
		c.PowerLoss()
		tr.FinishInOutage()
		begin := time.Now()
		c = harness.StartDev(t, dataDir)
		t.Logf("round %d: %d requests acknowledged so far, up again after %v", round+1, tr.Done.Load(), time.Since(begin).Round(time.Millisecond))
		tr.Use(c.REST())
		tr.Verify()
		tr.Wrong.ExpectNone(t, "wrong answers")
		const retriesPerWriter = 20 // a sample of the acknowledged writes, each of which must get its original response
		harness.MustSucceed(t, tr.CheckAcknowledged(retriesPerWriter))
	}
	c.WaitEqual(10 * time.Second)
	c.ExpectEqualCityLogs()
}

// TestFrontEndIsKilled kills the front end: it restarts at the same address and has all data.
func TestFrontEndIsKilled(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir())
	c.Must("TORM0001", conformance.Operation{"op": "addEvent", "eventID": "TORM100519", "eventType": "seminar", "capacity": 2})
	c.Must("MTLC0001", conformance.Operation{"op": "bookEvent", "customerID": "MTLC0001", "eventID": "TORM100519", "eventType": "seminar", "key": "k"})
	oldPID := c.Signal("fe1", syscall.SIGKILL)
	c.WaitRestarted("fe1", oldPID, 10*time.Second)
	c.WaitEqual(20 * time.Second)
	ctx := t.Context()
	again, err := c.REST().Do(ctx, "MTLC0001", conformance.Operation{
		"op": "bookEvent", "customerID": "MTLC0001", "eventID": "TORM100519", "eventType": "seminar", "key": "k",
	})
	if err != nil || again.Status != http.StatusCreated || !again.Replayed {
		t.Errorf("the same key again: %+v, %v", again, err)
	}
	schedule := c.Must("MTLC0001", conformance.Operation{"op": "getBookingSchedule", "customerID": "MTLC0001"})
	if bookings := schedule["bookings"].([]any); len(bookings) != 1 {
		t.Errorf("bookings: %v", bookings)
	}
}

// TestStop stops a cluster in each possible way: no process remains, and the directory can be used
// again.
func TestStop(t *testing.T) {
	t.Parallel()
	dataDir := t.TempDir()
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM, syscall.SIGINT} {
		c := harness.StartDev(t, dataDir)
		if running := c.Running(); len(running) != 5 {
			t.Errorf("processes %v, want the parent, three nodes and a front end", running)
		}
		begin := time.Now()
		err := c.Stop(signal)
		if killed := signal == syscall.SIGKILL; (err != nil) != killed {
			t.Errorf("%v: ended with %v\n%s", signal, err, c.Errors())
		}
		c.ExpectNothingRuns()
		t.Logf("%v: over after %v", signal, time.Since(begin).Round(time.Millisecond))
		for _, name := range c.Processes() {
			if _, err := os.Stat(filepath.Join(dataDir, name, "pid")); err == nil && signal != syscall.SIGKILL {
				t.Errorf("%v: %s left its pid file", signal, name)
			}
		}
	}
}

// A node of a real cluster would refuse to start, because it has lost its data.
func TestDevStartsAfreshWithoutItsNodeData(t *testing.T) {
	t.Parallel()
	dataDir := t.TempDir()
	c := harness.StartDev(t, dataDir)
	first := c.WaitEqual(harness.ReadyDeadline).ID
	harness.MustSucceed(t, c.Stop(syscall.SIGTERM))
	for _, name := range []string{"n1", "n2", "n3"} {
		harness.MustSucceed(t, os.RemoveAll(filepath.Join(dataDir, name)))
	}

	if second := harness.StartDev(t, dataDir).WaitEqual(harness.ReadyDeadline).ID; second == first {
		t.Errorf("the cluster still has the ID %s, want a new one", first)
	}
}
