//go:build linux

package smoke

import (
	"strings"
	"syscall"
	"testing"

	"dems/test/internal/harness"
)

// TestDevWithProductionSettings shows that --city and --zone apply the settings of demsd setup before the ready line,
// and that a restart keeps what an operator has changed since. It uses the code of a sample city, because those have
// a zone before anything is applied.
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

	c := harness.StartDevOf(t, 1, dir, "DEMSD_CITY=TOR=Torino", "DEMSD_ZONE=Europe/Rome", "DEMSD_AUTH=true")
	expect(c.Demsctl("settings"), "Monthly limit: none", "Close when over: yes")
	registry := c.Demsctl("registry")
	expect(registry, "Torino", "Europe/Rome")
	if strings.Contains(registry, "Montreal") {
		t.Errorf("the sample cities exist:\n%s", registry)
	}

	c.Demsctl("settings", "--monthly-limit", "3", "--close-when-over=false")
	harness.MustSucceed(t, c.Stop(syscall.SIGTERM))

	c = harness.StartDevOf(t, 1, dir, "DEMSD_CITY=TOR=Torino", "DEMSD_ZONE=Europe/Paris")
	c.ExpectErrors(`The zone stays "Europe/Rome"`)
	expect(c.Demsctl("settings"), "Monthly limit: 3", "Close when over: no")
}
