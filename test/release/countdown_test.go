//go:build linux

package release

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"dems/cluster"
	"dems/test/internal/harness"
)

// TestDowngradeBeforeTheRaise upgrades a single server of the last release, and downgrades it on the day before its raise.
// The release must be able to continue with the data. After another upgrade, the seven days begin again, although this
// version never saw the release run.
func TestDowngradeBeforeTheRaise(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	old := lastReleased(t, "demsd")
	c := &harness.ProcessCluster{
		Cluster: harness.NewCluster(t, t.TempDir(), 1), Programs: map[string]string{"n1": old, "fe1": old},
	}
	c.StartAll()
	expectSameSeatsIn := c.SellSeats()
	id := c.WaitEqual(harness.ReadyDeadline).ID

	// The front end is upgraded first and downgraded last, so that the upgraded node never sees an older server.
	upgrade := func() {
		switchTo(c, harness.Demsd(), "fe1")
		switchTo(c, harness.Demsd(), "n1")
	}
	expectRaiseIn := func(want time.Duration) {
		t.Helper()
		var status cluster.Status
		harness.Eventually(t, harness.ReadyDeadline, "a date for the raise", func() error {
			if err := c.Decode("/v1/cluster", &status); err != nil || status.Raise == nil || status.Raise.At.IsZero() {
				return fmt.Errorf("%+v, %v", status.Raise, err)
			}
			return nil
		})
		if got := time.Until(status.Raise.At).Round(time.Hour); got != want {
			t.Errorf("the raise is in %v, want %v", got, want)
		}
	}

	upgrade()
	expectRaiseIn(7 * day)

	// Skip six days. A file without a checksum is valid.
	harness.MustSucceed(t, c.Child("n1").End(syscall.SIGTERM))
	count := fmt.Appendf(nil, `{"cluster":%q,"level":%d,"seconds":%d,"at":%q,"registered":%[4]q}`,
		id, cluster.MaxLevel, int(6*day/time.Second), time.Now().Format(time.RFC3339Nano))
	harness.MustSucceed(t, os.WriteFile(filepath.Join(c.DataDir, "n1", "countdown.json"), count, 0o600))
	c.Start("n1")
	expectRaiseIn(day)

	switchTo(c, old, "n1")
	switchTo(c, old, "fe1")
	expectSameSeatsIn(&c.Cluster) // it also books another seat
	seats := c.SoldSeats()

	upgrade()
	expectRaiseIn(7 * day)
	if got := c.SoldSeats(); got != seats {
		t.Errorf("got the bookings %s, want %s", got, seats)
	}
	c.ExpectLevel(harness.LastRelease.Level)
}
