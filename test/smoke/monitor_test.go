//go:build linux

package smoke

import (
	"bytes"
	"encoding/json/v2"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dems/test/internal/harness"
)

// TestMonitor runs demsctl cluster status --check with a monitor's token while nodes are killed, and then revokes the
// token. Finally, it checks that every log line is JSON, and that none contains the token.
func TestMonitor(t *testing.T) {
	t.Parallel()
	c := harness.StartProcesses(t, 3, "DEMSD_LOG_FORMAT=json", "DEMSD_ACCESS_LOG=true")
	token := strings.TrimSpace(c.Demsctl("token", "--monitor", "uptime"))
	check := func() harness.Outcome {
		// env -i clears the environment, so the token is demsctl's only credential.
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

	await(exitOK, "Leader: n") // n1, n2 or n3
	leader := c.Leader()
	c.Kill(leader)
	await(exitFailed, "the check has not passed: a server is down")
	// A node that has only just gone may be restarting, so /healthz/all raises no alarm yet.
	if status, _, err := c.Get("/healthz/all"); status != http.StatusOK {
		t.Errorf("/healthz/all returns %d, %v, want 200", status, err)
	}

	second := c.Nodes[(slices.Index(c.Nodes, leader)+1)%len(c.Nodes)]
	c.Kill(second) // the majority is gone
	await(exitFailed, "fe1: cannot_write: ")
	c.Start(leader)
	c.Start(second)
	await(exitOK, "Leader: n")

	c.Demsctl("revoke", "monitor/uptime")
	await(exitFailed, "has been revoked")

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
	if requests < 2 { // at least the two checks that have passed
		t.Errorf("the log has %d requests of the monitor", requests)
	}
}
