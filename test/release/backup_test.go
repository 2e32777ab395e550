//go:build linux

package release

import (
	"path/filepath"
	"strings"
	"testing"

	"dems/test/conformance"
	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// TestReleaseRestoresNewBackup runs the current version on data directories that the last release wrote, books one of their
// events, and saves a backup. The cluster has kept its feature level, so the release must be able to restore that
// backup, and to find its contacts and unsent mail there.
func TestReleaseRestoresNewBackup(t *testing.T) {
	t.Parallel()
	dataDir := t.TempDir()
	harness.MustSucceed(t, release.Unpack(harness.ReleasedFile(harness.LastRelease, "folders.tar.gz"), dataDir))

	c := harness.StartDev(t, dataDir)
	c.Must("TORC0100", conformance.Operation{
		"op": "bookEvent", "customerID": "TORC0100", "eventID": "TORM100530", "eventType": "seminar", "key": "new",
	})
	saved := c.SaveBackup(filepath.Join(t.TempDir(), "backup"))

	old := lastReleased(t, "demsd")
	restoredDir := t.TempDir()
	harness.RunTool(t, "", old, "restore", "--from", saved.File, "--data-dir", filepath.Join(restoredDir, "n1"))

	restored := harness.StartDevWith(t, old, 1, restoredDir)
	for _, line := range []string{"contact find example", "mail untold conference/VAN:fair"} {
		arguments := strings.Fields("--user VANM:eve " + line)
		if got, want := restored.Demsctl(arguments...), c.Demsctl(arguments...); got != want || !strings.Contains(got, "VANC:quin") {
			t.Errorf("%s: the release has\n%s\nwant, with VANC:quin,\n%s", line, got, want)
		}
	}
}
