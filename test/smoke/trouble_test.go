//go:build linux

package smoke

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dems/access"
	"dems/test/internal/harness"
)

// The status of one front end shows what only another one can see.
func TestTroubleOfAnotherServer(t *testing.T) {
	c := harness.StartProcesses(t, 2)
	c.AddFrontEnd("fe2")
	c.Kill("fe2")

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

	var told struct{ Trouble string }
	c.DecodeAs("TORM0001", "/v1/trouble", &told)
	if !strings.Contains(told.Trouble, "that backups are not working, and that the servers have different keys, and that two") {
		t.Errorf("a manager is told %q", told.Trouble)
	}
}
