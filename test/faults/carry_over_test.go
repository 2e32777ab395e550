//go:build linux

package faults

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dems/test/internal/harness"
)

// TestRecoveryKeepsRevocationsAndErasures recovers a moment before a revocation and an erasure, from the archive and from
// the data directory, and rehearses with the result.
func TestRecoveryKeepsRevocationsAndErasures(t *testing.T) {
	t.Parallel()
	c, dir := harness.StartProcesses(t, 1), t.TempDir()
	shop := &shopCluster{DevCluster: &harness.DevCluster{Cluster: c.Cluster}}
	const keptPath = "/v1/customers/TORC0001/contact"
	shop.expect(http.StatusCreated, http.MethodPut, markedPath, markedBody)
	shop.expect(http.StatusCreated, http.MethodPut, keptPath, `{"name":"Kept"}`)
	c.Demsctl("snapshot", "rotate", filepath.Join(dir, "backups"))
	moment := c.SaveBackup(filepath.Join(dir, "moment.backup"))

	follow := func(c *harness.Cluster, log string) *harness.Child {
		environment := []string{"DEMS_ENDPOINTS=" + c.URL, "DEMS_KEY=" + c.TokenKey()}
		return harness.StartChild(t, t.TempDir(), environment, harness.Demsctl(), "snapshot", "follow", filepath.Join(dir, log))
	}
	expectOutput := func(script string, want ...string) {
		t.Helper()
		harness.Eventually(t, harness.ReadyDeadline, script, func() error {
			got := runScript(t, dir, harness.Programs, script)
			for _, text := range want {
				if got.Status != 0 || !strings.Contains(got.Stdout, text) {
					return errors.New(got.String())
				}
			}
			return nil
		})
	}

	follower := follow(&c.Cluster, "log")
	defer follower.Kill()
	c.Demsctl("revoke", "TORM0007")
	shop.expect(http.StatusOK, http.MethodDelete, markedPath, "")

	const both = "later revocations: 1; later erasures: 1"
	before := fmt.Sprint(" --before ", moment.Sequence+1)
	expectOutput("mkdir -p then; rm -f then/then.backup; demsd recover --backups backups --log log --to then/then.backup"+before, moment.Digest, both)
	c.Kill("n1")
	expectOutput("demsd recover --data-dir "+filepath.Join(c.DataDir, "n1")+" --to survivor.backup"+before, moment.Digest, both)
	expectOutput("cmp then/then.backup survivor.backup && demsd restore --no-carry-over --from survivor.backup --data-dir whole && grep -rl "+mark+" whole",
		"state.bin")
	expectOutput("for n in n1 n2 n3; do demsd restore --from - --data-dir copy/$n < then/then.backup; done; ! grep -r "+mark+" copy", both)

	for range 2 { // the second start has to require tokens, too
		restored := &shopCluster{DevCluster: harness.StartDev(t, filepath.Join(dir, "copy"))}
		restored.expect(http.StatusOK, http.MethodGet, keptPath, "")
		restored.expect(http.StatusNotFound, http.MethodGet, markedPath, "")
		if got := restored.Demsctl("revocations"); !strings.Contains(got, "TORM0007") {
			t.Errorf("the revocations are:\n%s", got)
		}
		if status, body, err := restored.Get("/v1/identity"); err != nil || strings.Contains(string(body), `"authentication":"off"`) {
			t.Errorf("/v1/identity: status %d, %s, %v, want tokens to be required", status, body, err)
		}

		// The new cluster's log continues the recovered backup, although the restore has changed its state.
		follower := follow(&restored.Cluster, "next-log")
		expectOutput("rm -f next.backup; demsd recover --backups then --log next-log --to next.backup --history "+
			restored.WaitEqual(harness.ReadyDeadline).ID+" && ! grep "+mark+" next.backup", "from backup: then/then.backup")
		follower.Kill()
		harness.MustSucceed(t, restored.Stop(syscall.SIGTERM))
	}
}
