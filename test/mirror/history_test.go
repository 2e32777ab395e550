//go:build linux

package mirror

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/internal/release"
	"dems/test/testpostgres"
)

// expectOtherHistory checks that the mirror stops in every mode, and leaves its copy untouched.
func (m *mirror) expectOtherHistory() {
	m.t.Helper()
	before := m.dump() + m.query("select * from sync")
	for _, flags := range [][]string{{}, {"--follow"}, {"--verify"}, {"--resync"}} {
		if got := m.expect(1, flags...); !strings.Contains(got.Stderr, "history_gone") || !strings.Contains(got.Stderr, "new database") {
			m.t.Errorf("demsmirror %q: %v", flags, got)
		}
	}
	if after := m.dump() + m.query("select * from sync"); after != before {
		m.t.Errorf("the copy had\n%s\nand has\n%s", before, after)
	}
}

func trim(c *harness.Cluster) {
	c.Demsctl("history", "trim", "--before", time.Now().Add(time.Hour).Format(time.RFC3339), "--yes")
}

func TestRestoredCluster(t *testing.T) {
	eachDatabase(t, func(t *testing.T, m *mirror) {
		c := harness.StartDevOf(t, 1, t.TempDir())
		m.use(&c.Cluster)
		sell(&c.Cluster, 1, 2)
		saved := c.SaveBackup(filepath.Join(t.TempDir(), "backup"))
		sell(&c.Cluster, 3, 3)
		m.expect(0)

		directory := t.TempDir()
		saved.Restore(t, "--data-dir", filepath.Join(directory, "n1"))
		restored := harness.StartDevOf(t, 1, directory)
		m.use(&restored.Cluster)
		sell(&restored.Cluster, 11, 20)
		m.expectOtherHistory()

		// The backup has the history, so the new copy is complete.
		next := m.withNewDatabase()
		next.expect(0)
		if got := next.query("select sum(sold) from daily_sales"); got != "12" {
			t.Errorf("the new copy has %s sales", got)
		}
	})
}

// TestRolledBackCluster uses a cluster that keeps its ID, and whose new history has grown past the copy's bookmark.
func TestRolledBackCluster(t *testing.T) {
	eachDatabase(t, func(t *testing.T, m *mirror) {
		c := harness.StartProcesses(t, 1)
		m.use(&c.Cluster)
		sell(&c.Cluster, 1, 2)
		c.Kill("n1")
		data, snapshot := filepath.Join(c.DataDir, "n1"), filepath.Join(t.TempDir(), "n1")
		harness.RunTool(t, "", "cp", "-a", data, snapshot)
		c.Start("n1")
		sell(&c.Cluster, 3, 4)
		m.expect(0)

		c.Kill("fe1")
		c.Kill("n1")
		harness.RunTool(t, "", "sh", "-ec", `rm -r "$0"; mv "$1" "$0"`, data, snapshot)
		c.Start("n1")
		c.Start("fe1")
		c.WaitHealthy(harness.ReadyDeadline)
		sell(&c.Cluster, 11, 40)
		m.expectOtherHistory()

		// Now only the customers of tickets 3 and 4 give the rollback away.
		trim(&c.Cluster)
		before := m.dump()
		m.expect(1, "--resync")
		if after := m.dump(); after != before {
			t.Errorf("the copy had\n%s\nand has\n%s", before, after)
		}
	})
}

func TestTrimmedHistory(t *testing.T) {
	eachDatabase(t, func(t *testing.T, m *mirror) {
		c := harness.StartDevOf(t, 1, t.TempDir())
		m.use(&c.Cluster)
		sell(&c.Cluster, 1, 2)
		m.expect(0)
		trim(&c.Cluster) // up to the bookmark, which does no harm
		m.expect(0, "--verify")

		sell(&c.Cluster, 3, 3)
		trim(&c.Cluster)
		m.expect(1)
		m.expect(0, "--resync")
		sell(&c.Cluster, 4, 4)
		m.expect(0, "--verify")
		if got := m.query("select number from tickets where sold_on is not null order by number"); got != "1 2 4" {
			t.Errorf("the copy knows when the tickets %s were sold", got)
		}
	})
}

// TestReleasedData copies the cluster in the backup of each release, before and after its level has been raised.
func TestReleasedData(t *testing.T) {
	server := testpostgres.Start(t)
	t.Cleanup(server.Close)

	harness.EachRelease(t, func(t *testing.T, r release.Release) {
		directory, backup := t.TempDir(), harness.ReleasedFile(r, "cluster.backup")
		harness.RunTool(t, "", harness.Demsd(), "restore", "--from", backup, "--data-dir", filepath.Join(directory, "n1"))
		c := harness.StartDevOf(t, 1, directory)
		mirrors := []*mirror{(&mirror{t: t}).withNewDatabase(), (&mirror{t: t, postgres: server}).withNewDatabase()}

		for _, m := range mirrors {
			m.use(&c.Cluster)
			if r.Level >= 4 {
				m.expect(0)
			} else if got := m.expect(1); !strings.Contains(got.Stderr, "upgrade_required") {
				t.Errorf("at level %d: %v", r.Level, got)
			}
		}

		c.Demsctl("cluster", "upgrade", "--yes")
		sell(&c.Cluster, 1, 1)
		for _, m := range mirrors {
			m.expect(0)
			m.expect(0, "--verify")

			// These are the bookings that every release has made.
			const want = "MTLC0005 OTWC0003 TORC0004 OTWC0009 MTLC0007 TORC0008"
			got := m.query(`select customer_id from tickets t join events e on e.id = event_ref
				where event_type = 'seminar' and event_id = 'TORM100530' and t.ended_at is null order by number`)
			if got != want {
				t.Errorf("the seminar is booked by %s, want %s", got, want)
			}
		}
	})
}
