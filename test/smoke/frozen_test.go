//go:build linux

package smoke

import (
	"slices"
	"testing"

	"dems/cluster"
	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// TestFrozenFolders runs demsd dev on the data directories that the oldest and the newest release have frozen in
// test/frozen/testdata. The tests of stored data in test/release check every format in depth.
func TestFrozenFolders(t *testing.T) {
	harness.EachOf(t, []release.Release{release.All[0], harness.LastRelease}, func(t *testing.T, r release.Release) {
		dataDir := t.TempDir()
		harness.MustSucceed(t, release.Unpack(harness.ReleasedFile(r, "folders.tar.gz"), dataDir))
		c := harness.StartDev(t, dataDir)
		c.Demsctl("--user", "TORC0100", "book", "seminar/TORM100530")
		c.ExpectLevel(int(cluster.Floor))

		// The first three are in the snapshot, and the next three in the log after it.
		want := []string{"MTLC0005", "OTWC0003", "TORC0004", "OTWC0009", "MTLC0007", "TORC0008", "TORC0100"}
		if got := c.CustomersOf("seminar/TORM100530"); !slices.Equal(got, want) {
			t.Errorf("booked by %v, want %v", got, want)
		}
	})
}
