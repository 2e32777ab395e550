//go:build linux

package release

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// Even a changed comment makes dpkg stop and ask on every server where the file was edited, which fails an unattended upgrade.
func TestPackagedConfigurationIsUnchanged(t *testing.T) {
	newest := release.All[len(release.All)-1]
	for _, name := range []string{"backup", "frontend", "mirror", "node", "relay"} {
		path := "packaging/" + name + ".conf"
		released := harness.RunTool(t, "../..", "git", "show", newest.Commit+":"+path)
		current, err := os.ReadFile("../../" + path)
		harness.MustSucceed(t, err)

		if diff := cmp.Diff(released, strings.TrimSpace(string(current))); diff != "" {
			t.Errorf("%s has changed since %s (-released +current):\n%s", path, newest.Version, diff)
		}
	}
}
