//go:build linux

package smoke

import (
	"bytes"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/go-json-experiment/json"

	"dems/test/internal/harness"
)

// A monitor sees that a server dies, until it is revoked. All servers log for a collector meanwhile.
func TestMonitor(t *testing.T) {
	c := harness.StartProcesses(t, 3, "DEMSD_LOG_FORMAT=json", "DEMSD_ACCESS_LOG=true")
	token := strings.TrimSpace(c.Demsctl("token", "--monitor", "uptime"))
	check := func() harness.Outcome {
		return harness.RunProgram(t, "env", "-i", "DEMS_TOKEN="+token, harness.Demsctl(), "--endpoint", c.URL, "--log-dir", "none",
			"cluster", "status", "--check")
	}
	await := func(status int, said string) {
		t.Helper()
		harness.Eventually(t, harness.ReadyDeadline, "the check says "+said, func() error {
			if got := check(); got.Status != status || !strings.Contains(got.Stdout+got.Stderr, said) {
				return errors.New(got.String())
			}
			return nil
		})
	}

	await(0, "Leader: n")
	leader := c.Leader()
	c.Kill(leader)
	await(1, "the check has not passed: a server is down")
	if status, _, err := c.Get("/healthz/all"); status != http.StatusOK {
		t.Errorf("it may be a restart, but an uptime service gets %d, %v", status, err)
	}

	second := c.Nodes[(slices.Index(c.Nodes, leader)+1)%len(c.Nodes)]
	c.Kill(second)
	await(1, "fe1: cannot_write: ")
	c.Start(leader)
	c.Start(second)
	await(0, "Leader: n")

	c.Demsctl("revoke", "monitor/uptime")
	await(1, "has been revoked")

	c.Close()
	requests := 0
	for _, name := range c.Processes() {
		log, err := os.ReadFile(filepath.Join(c.DataDir, name, "log"))
		harness.MustSucceed(t, err)
		for line := range bytes.Lines(log) {
			var fields map[string]any
			if err := json.Unmarshal(line, &fields); err != nil || bytes.Contains(line, []byte(token)) {
				t.Errorf("%s logs %s: %v", name, line, err)
			}
			if fields["msg"] == "request" && fields["by"] == "monitor/uptime" {
				requests++
			}
		}
	}
	if requests < 2 {
		t.Errorf("the log has %d requests of the monitor", requests)
	}
}
