//go:build linux

package smoke

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"dems"
	"dems/access"
	"dems/test/internal/harness"
)

// TestTroubleOfAnotherServer gives fe2 problems that only it can see. fe1 must report them to an operator, an uptime
// service and a manager.
func TestTroubleOfAnotherServer(t *testing.T) {
	t.Parallel()
	c := harness.StartProcesses(t, 2) // two nodes are a problem too (two_servers), because neither may fail
	c.AddFrontEnd("fe2")
	c.Kill("fe2")

	// Restart fe2 with a token-signing key that fe1 lacks (keys_differ), and with the file that a failed backup leaves
	// next to its stamp file (backup_failing).
	own := t.TempDir()
	stamp := filepath.Join(own, "succeeded")
	harness.RunTool(t, "", "cp", "-a", c.PKI()+"/.", own)
	harness.MustSucceed(t, errors.Join(access.CreateKey(own, own, "tokens-2"), os.WriteFile(stamp+".failed", nil, 0o600)))
	c.Start("fe2", "--pki-dir", own, "--backup-stamp", stamp)

	for _, want := range []string{"cluster: two_servers: ", "fe2: backup_failing: ", "fe2: keys_differ: "} {
		harness.Eventually(t, harness.ReadyDeadline, want, func() error {
			if status := c.Demsctl("cluster", "status"); !strings.Contains(status, want) {
				return errors.New(status)
			}
			return nil
		})
	}

	harness.Eventually(t, harness.ReadyDeadline, "an uptime service is told", func() error {
		if status, body, err := c.Get("/healthz/all"); status != http.StatusServiceUnavailable || string(body) != "trouble" {
			return fmt.Errorf("%d %s, %v", status, body, err)
		}
		return nil
	})

	manager, _ := dems.ParseUserID("TORM0001")
	token, err := c.Tokens()(manager)
	harness.MustSucceed(t, err)
	status := exec.CommandContext(t.Context(), harness.Demsctl(), "--endpoint", c.URL, "--log-dir", own, "cluster", "status")
	status.Env = []string{"DEMS_TOKEN=" + token}
	said, _ := status.CombinedOutput() // a manager may not read the status, but the error summarises the problems
	const want = "that backups are not working, and that the servers have different keys, and that two servers"
	if !strings.Contains(strings.Join(strings.Fields(string(said)), " "), want) {
		t.Errorf("a manager is told %q", said)
	}
}
