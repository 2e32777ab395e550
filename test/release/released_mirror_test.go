//go:build linux

package release

import (
	"path/filepath"
	"strings"
	"testing"

	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// TestReleasedMirrorAtTheHighestLevel has the demsmirror of each release copy a cluster that uses what the later levels
// have added. It takes turns with the current one on the same file, as after an upgrade and a downgrade.
func TestReleasedMirrorAtTheHighestLevel(t *testing.T) {
	const lowestLevel = 8 // that of 0.9.0, the first release with demsmirror
	harness.EachOf(t, releasesFrom(lowestLevel), func(t *testing.T, r release.Release) {
		old, current := filepath.Join(harness.ReleasedPrograms(t, r), "demsmirror"), harness.Demsmirror(t)
		c := harness.StartDev(t, t.TempDir())
		c.ExpectLevel(harness.HighestLevel)
		shared, fresh := filepath.Join(t.TempDir(), "shared.db"), filepath.Join(t.TempDir(), "fresh.db")
		run := func(program string, arguments ...string) string {
			return harness.RunTool(t, "", program, append(arguments, "--endpoint", c.URL, "--timeout", "1m")...)
		}

		useLevel4(&c.Cluster)
		run(current, shared)
		useLevel5(&c.Cluster)
		scannedAt := useLevel9(&c.Cluster)
		useContacts(&c.Cluster)
		run(old, "--verify", shared)
		run(current, "--verify", shared)

		// A copy that the release makes from scratch must have the same tickets.
		run(old, fresh)
		if got := run(old, "--query", "select checked_in_at from tickets", fresh); !strings.Contains(got, scannedAt) {
			t.Errorf("the release has not copied the late scan at %s:\n%s", scannedAt, got)
		}
		const tickets = "select * from tickets order by number"
		if got, want := run(old, "--query", tickets, fresh), run(current, "--query", tickets, shared); got != want {
			t.Errorf("the release has copied\n%s\nwant\n%s", got, want)
		}
	})
}
