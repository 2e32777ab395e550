//go:build linux

package release

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dems/test/internal/harness"
)

// Even a changed comment makes dpkg stop and ask on every server where the file was edited, which fails an unattended upgrade.
func TestPackagedConfigurationIsUnchanged(t *testing.T) {
	for _, name := range []string{"frontend", "mirror", "node", "relay"} {
		path := "packaging/" + name + ".conf"
		released := readReleased(t, path)
		current, err := os.ReadFile(filepath.Join(checkout, path))
		harness.MustSucceed(t, err)

		if diff := cmp.Diff(released, string(current)); diff != "" {
			t.Errorf("%s has changed since %s (-released +current):\n%s", path, harness.LastRelease.Version, diff)
		}
	}
}
