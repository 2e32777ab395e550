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

// expectOtherHistory is for a cluster whose history is no longer the one that was copied. It checks that demsmirror
// fails in every mode, and leaves its copy untouched.
func (m *mirror) expectOtherHistory() {
	m.t.Helper()
	before := m.dump() + m.query("select * from sync")
	for _, flags := range [][]string{{}, {"--follow"}, {"--verify"}, {"--resync"}} {
		got := m.run(exitCannotContinue, flags...)
		if !strings.Contains(got.Stderr, "history_gone") || !strings.Contains(got.Stderr, "new database") {
			m.t.Errorf("demsmirror %q: %v", flags, got)
		}
	}
	if after := m.dump() + m.query("select * from sync"); after != before {
		m.t.Errorf("the copy had\n%s\nand has\n%s", before, after)
	}
}

// trim deletes all of the cluster's history so far.
func trim(c *harness.Cluster) {
	c.Demsctl("history", "trim", "--before", time.Now().Add(time.Hour).Format(time.RFC3339), "--yes")
}

// TestRestoredCluster restores a backup that lacks a sale which the copy already has.
func TestRestoredCluster(t *testing.T) {
	eachDatabase(t, func(t *testing.T, m *mirror) {
		c := harness.StartDevOf(t, 1, t.TempDir())
		m.use(&c.Cluster)
		sell(&c.Cluster, customerRange{first: 1, last: 2})
		saved := c.SaveBackup(filepath.Join(t.TempDir(), "backup"))
		sell(&c.Cluster, customerRange{first: 3, last: 3})
		m.run(exitOK)

		directory := t.TempDir()
		saved.Restore(t, "--data-dir", filepath.Join(directory, "n1"))
		restored := harness.StartDevOf(t, 1, directory)
		m.use(&restored.Cluster)
		sell(&restored.Cluster, customerRange{first: 11, last: 20})
		m.expectOtherHistory()

		// The backup has the history, so the new copy is complete.
		next := m.withNewDatabase()
		next.run(exitOK)
		if got := next.query("select sum(sold) from daily_sales"); got != "12" { // 2 in the backup, and 10 since
			t.Errorf("the new copy has %s sales", got)
		}
	})
}

// TestRolledBackCluster uses a cluster that keeps its ID, and whose new history has grown past the copy's bookmark.
func TestRolledBackCluster(t *testing.T) {
	eachDatabase(t, func(t *testing.T, m *mirror) {
		c := harness.StartProcesses(t, 1)
		m.use(&c.Cluster)
		sell(&c.Cluster, customerRange{first: 1, last: 2})
		c.Kill("n1")
		data, snapshot := filepath.Join(c.DataDir, "n1"), filepath.Join(t.TempDir(), "n1")
		harness.RunTool(t, "", "cp", "-a", data, snapshot)
		c.Start("n1")
		sell(&c.Cluster, customerRange{first: 3, last: 4})
		m.run(exitOK)

		c.Kill("fe1")
		c.Kill("n1")
		harness.RunTool(t, "", "sh", "-ec", `rm -r "$0"; mv "$1" "$0"`, data, snapshot)
		c.Start("n1")
		c.Start("fe1")
		c.WaitHealthy(harness.ReadyDeadline)
		sell(&c.Cluster, customerRange{first: 11, last: 40})
		m.expectOtherHistory()

		// Without the history, --resync must still notice the rollback: tickets 3 and 4 now belong to other customers.
		trim(&c.Cluster)
		before := m.dump()
		m.run(exitCannotContinue, "--resync")
		if after := m.dump(); after != before {
			t.Errorf("the copy had\n%s\nand has\n%s", before, after)
		}
	})
}

// TestTrimmedHistory checks that a copy needs --resync only if changes that it lacks have been trimmed.
func TestTrimmedHistory(t *testing.T) {
	eachDatabase(t, func(t *testing.T, m *mirror) {
		c := harness.StartDevOf(t, 1, t.TempDir())
		m.use(&c.Cluster)
		sell(&c.Cluster, customerRange{first: 1, last: 2})
		m.run(exitOK)
		trim(&c.Cluster) // up to the bookmark, which does no harm
		m.run(exitOK, "--verify")

		sell(&c.Cluster, customerRange{first: 3, last: 3})
		trim(&c.Cluster)
		m.run(exitCannotContinue)
		m.run(exitOK, "--resync")
		sell(&c.Cluster, customerRange{first: 4, last: 4})
		m.run(exitOK, "--verify")
		// Ticket 3 has come from the export that --resync reads, which has no times of sale.
		if got := m.query("select number from tickets where sold_on is not null order by number"); got != "1 2 4" {
			t.Errorf("the copy knows when the tickets %s were sold", got)
		}
	})
}

// TestReleasedData copies the cluster in the backup of each release, and continues the copy after a sale.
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
			m.run(exitOK)
		}

		sell(&c.Cluster, customerRange{first: 1, last: 1})
		for _, m := range mirrors {
			m.run(exitOK)
			m.run(exitOK, "--verify")

			// These are the bookings that test/frozen/regenerate.sh has made with every release.
			const want = "MTLC0005 OTWC0003 TORC0004 OTWC0009 MTLC0007 TORC0008"
			got := m.query(`select customer_id from tickets t join events e on e.id = event_ref
				where event_type = 'seminar' and event_id = 'TORM100530' and t.ended_at is null order by number`)
			if got != want {
				t.Errorf("the seminar is booked by %s, want %s", got, want)
			}
		}
	})
}
