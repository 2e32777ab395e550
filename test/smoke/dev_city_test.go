//go:build linux

package smoke

import (
	"strings"
	"syscall"
	"testing"

	"dems/test/internal/harness"
)

// TestDevWithProductionSettings shows that --city and --zone apply the settings of demsd setup before the ready line,
// and that a restart keeps what an operator has changed since.
func TestDevWithProductionSettings(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	expect := func(output string, texts ...string) {
		t.Helper()
		for _, text := range texts {
			if !strings.Contains(output, text) {
				t.Errorf("no %q in:\n%s", text, output)
			}
		}
	}

	c := harness.StartDevOf(t, 1, dir, "DEMSD_CITY=BRS=Bristol", "DEMSD_ZONE=Europe/London", "DEMSD_AUTH=true")
	expect(c.Demsctl("settings"), "Monthly limit: none", "Close when over: yes")
	registry := c.Demsctl("registry")
	expect(registry, "Bristol", "Europe/London")
	if strings.Contains(registry, "Toronto") {
		t.Errorf("the sample cities exist:\n%s", registry)
	}

	c.Demsctl("settings", "--monthly-limit", "3", "--close-when-over=false")
	harness.MustSucceed(t, c.Stop(syscall.SIGTERM))

	c = harness.StartDevOf(t, 1, dir, "DEMSD_CITY=BRS=Bristol", "DEMSD_ZONE=Europe/Paris")
	c.ExpectErrors(`The zone stays "Europe/London"`)
	expect(c.Demsctl("settings"), "Monthly limit: 3", "Close when over: no")
}
