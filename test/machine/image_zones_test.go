//go:build linux

package machine

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"dems/test/internal/harness"
)

// TestZonesForTheImage runs packaging/zones.sh, which copies the time zones for the container image. It must create the
// file for an alias that is only listed in tzdata.zi ("L TARGET ALIAS"). The script is read as Git checks it out on
// Windows, where CRLF line endings would break it.
func TestZonesForTheImage(t *testing.T) {
	script, err := exec.Command("git", "-C", "../..", "-c", "core.autocrlf=true", "cat-file", "--filters", "HEAD:packaging/zones.sh").Output()
	harness.MustSucceed(t, err)

	from, to := t.TempDir(), t.TempDir()
	harness.MustSucceed(t, errors.Join(
		os.Mkdir(filepath.Join(from, "America"), 0o755),
		os.WriteFile(filepath.Join(from, "America/Vancouver"), []byte("current rules"), 0o644),
		os.WriteFile(filepath.Join(from, "tzdata.zi"), []byte("L America/Vancouver Canada/Pacific\n"), 0o644),
	))
	if output, err := exec.Command("sh", "-c", string(script), "zones.sh", from, to).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}

	if rules, err := os.ReadFile(filepath.Join(to, "Canada/Pacific")); string(rules) != "current rules" {
		t.Errorf("the alias has %q: %v", rules, err)
	}
}
