//go:build linux

package smoke

import (
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"dems/client"
	"dems/test/internal/harness"
	"dems/test/testport"
)

// TestDevWithProductionSettings checks that demsd dev with --city and --zone applies the settings of demsd setup before
// it prints "ready:", and that a restart keeps what an operator has changed since. Torino reuses the code of the sample
// city Toronto, whose built-in time zone must not be mistaken for one that was already applied.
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
	expect(c.Demsctl("settings"), "Monthly limit: none", "Close when over: yes", "Close at end: yes", "Offline doors: yes")
	registry := c.Demsctl("registry")
	expect(registry, "Torino", "Europe/Rome")
	if strings.Contains(registry, "Montreal") {
		t.Errorf("the sample cities exist:\n%s", registry)
	}

	c.Demsctl("settings", "--monthly-limit", "3", "--close-when-over=false", "--close-at-end=false")
	harness.MustSucceed(t, c.Stop(syscall.SIGTERM))

	c = harness.StartDevOf(t, 1, dir, "DEMSD_CITY=TOR=Torino", "DEMSD_ZONE=Europe/Paris")
	c.ExpectErrors(`The zone stays "Europe/Rome"`)
	expect(c.Demsctl("settings"), "Monthly limit: 3", "Close when over: no", "Close at end: no")
}

// TestDevAllowsOfflineDoors shows that a new cluster has the setting even without --city, and that a restart doesn't turn it
// on again.
func TestDevAllowsOfflineDoors(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, want := range []string{"Offline doors: yes", "Offline doors: no"} {
		c := harness.StartDevOf(t, 1, dir)
		if settings := c.Demsctl("settings"); !strings.Contains(settings, want) || !strings.Contains(settings, "Monthly limit: 3") {
			t.Errorf("want %q and the default monthly limit in:\n%s", want, settings)
		}
		c.Demsctl("settings", "--offline-doors=false")
		harness.MustSucceed(t, c.Stop(syscall.SIGTERM))
	}
}

// TestDevIsReadyOnlyWithProductionSettings checks that /readyz, for which a shop's tests wait, succeeds only once the
// settings are applied. The parent process applies them, so the test suspends it while its servers start.
func TestDevIsReadyOnlyWithProductionSettings(t *testing.T) {
	t.Parallel()
	dir, address := t.TempDir(), testport.Address(t)
	api, err := client.New(client.Config{Endpoints: []string{"http://" + address}})
	harness.MustSucceed(t, err)
	defer api.Close()

	// awaitReady waits until no check of /readyz fails, except for any with the given names.
	awaitReady := func(except ...string) {
		t.Helper()
		harness.Eventually(t, harness.ReadyDeadline, "/readyz", func() error {
			response, err := http.Get("http://" + address + "/readyz")
			if err != nil {
				return err
			}
			defer response.Body.Close()
			body, err := io.ReadAll(response.Body)
			// The body lists each failed check as "[-]name".
			for _, failed := range regexp.MustCompile(`\[-\](\w+)`).FindAllStringSubmatch(string(body), -1) {
				if !slices.Contains(except, failed[1]) {
					return errors.New(string(body))
				}
			}
			if err != nil || response.StatusCode != http.StatusOK {
				return err
			}

			settings, err := api.Settings(t.Context())
			if err == nil && !settings.ClosesAtEnd() { // dev applies this setting last
				t.Fatal("/readyz has returned 200 before closeAtEnd is on")
			}
			return err
		})
	}

	dev := harness.StartChild(t, dir, nil, harness.Demsd(), "dev", "--data-dir", filepath.Join(dir, "data"),
		"--listen", address, "--nodes", "1", "--city", "BRS=Bristol", "--zone", "Europe/London")
	defer dev.Kill() // its servers exit with it
	harness.Eventually(t, harness.ReadyDeadline, "the servers run", func() error {
		_, nodeErr := os.Stat(filepath.Join(dir, "data", "n1", "pid"))
		_, frontEndErr := os.Stat(filepath.Join(dir, "data", "fe1", "pid"))
		return errors.Join(nodeErr, frontEndErr)
	})

	harness.MustSucceed(t, dev.Command.Process.Signal(syscall.SIGSTOP))
	awaitReady("settings")
	harness.MustSucceed(t, dev.Command.Process.Signal(syscall.SIGCONT))
	awaitReady()
	harness.MustSucceed(t, dev.Stop())
}
