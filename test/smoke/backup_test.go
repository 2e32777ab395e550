//go:build linux

package smoke

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"dems"
	"dems/test/conformance"
	"dems/test/internal/harness"
)

// TestBackupUnderLoad saves a backup while requests are in progress, and restores it to a cluster
// of five nodes, most with new names. The new cluster has everything that was acknowledged up to the backup's
// sequence and nothing after it, and its nodes can be replaced and killed.
func TestBackupUnderLoad(t *testing.T) {
	t.Parallel()
	old := harness.StartDev(t, t.TempDir())
	const firstWriter, writers = 0, 8
	tr := (&harness.Traffic{T: t, Targets: []conformance.REST{old.REST()}, Run: rand.Text(), KeepWrites: true}).Prepare(firstWriter, writers)
	tr.Start()
	tr.WaitFor(1500) // responses; the counts in this test only ensure traffic before and after each step
	saved := old.SaveBackup(filepath.Join(t.TempDir(), "tonight.backup"))
	tr.WaitFor(500)
	tr.Finish()
	tr.Verify()
	tr.ExpectClean()
	t.Logf("%d bytes, sequence %d, votes %s, of %d answers", saved.Bytes, saved.Sequence, saved.Votes, tr.Done.Load())
	old.ExpectEqualCityLogs()      // waits for n1, whose logs are read next
	logs := map[dems.City][]byte{} // each city's log up to the backup
	for _, named := range dems.DefaultCities() {
		logs[named.City] = harness.FirstRecords(old.OrderedRecords("n1", named.City), saved.Records[named.City.String()])
	}
	if err := old.Stop(syscall.SIGTERM); err != nil {
		t.Error(err)
	}

	c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, t.TempDir(), 5)}
	c.Nodes = []string{"east", "west", "north", "south", "n1"}
	for _, name := range c.Nodes {
		saved.Restore(t, "--data-dir", filepath.Join(c.DataDir, name))
		c.ExpectRestored(name, &saved)
	}
	c.StartAll()
	c.WaitEqual(harness.ReadyDeadline)
	expectOnlyNewServers(&c.Cluster)
	for city, want := range logs {
		harness.Eventually(t, harness.StepDeadline, "the log of "+city.String()+" is rendered", func() error {
			if got := c.OrderedRecords("east", city); !bytes.Equal(got, want) {
				return fmt.Errorf("%d bytes, want %d; they differ from byte %d on",
					len(got), len(want), harness.CommonPrefix(got, want))
			}
			return nil
		})
	}
	tr.Targets = []conformance.REST{c.REST()}
	before, after := tr.Rewind(saved.Sequence) // the writers now expect the state at the backup
	t.Logf("%d writes up to the backup, %d after it", before, after)
	if before == 0 || after == 0 {
		t.Error("the backup was not saved in the middle of the load")
	}
	tr.Verify()
	tr.ExpectClean()

	tr.Start()
	tr.WaitFor(200)
	latest, leader := c.Sequence(), c.LeaderNow()
	c.Replace(leader) // a restored cluster replaces nodes, too
	c.WaitIncident("readdition", leader, latest, harness.StepDeadline)
	c.Kill(leader)
	c.Start(leader)
	c.WaitHealthy(harness.StepDeadline)
	tr.WaitFor(100)
	tr.Finish()
	tr.Verify()
	tr.ExpectClean()
	c.WaitEqual(20 * time.Second)
	c.ExpectEqualCityLogs()
}

// expectOnlyNewServers checks that clients learn the addresses of the new cluster's servers only.
func expectOnlyNewServers(c *harness.Cluster) {
	c.T.Helper()
	harness.Eventually(c.T, 20*time.Second, "the new cluster's servers alone are registered", func() error {
		var registry struct {
			Nodes []struct {
				ID          string
				Incarnation uint64
			}
			FrontEnds []struct{ ID, Address string }
		}
		if err := c.Decode("/v1/registry", &registry); err != nil {
			return err
		}
		if len(registry.Nodes) != len(c.Nodes) || len(registry.FrontEnds) != 1 || registry.FrontEnds[0].Address != c.URL {
			return fmt.Errorf("%+v", registry)
		}
		for _, n := range registry.Nodes {
			if n.Incarnation != 1 { // a restored node starts anew, even if it has an old name
				return fmt.Errorf("%+v", registry)
			}
		}
		return nil
	})
}
