//go:build linux && oldreleases

package release

import (
	"path/filepath"
	"strings"
	"testing"

	"dems/cluster"
	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// TestRaiseBesideOlderServers raises a cluster to level 2 while a node and a front end know no higher one.
func TestRaiseBesideOlderServers(t *testing.T) {
	t.Parallel()
	old := filepath.Join(harness.ReleasedPrograms(t, release.Introducing(2)), "demsd")
	c := &harness.ProcessCluster{
		Cluster: harness.NewCluster(t, t.TempDir(), 3), NodeFlags: []string{"--level", "1"},
		Programs: map[string]string{"n2": old, "fe2": old}, Environment: []string{harness.DefaultElectionTimeout},
	}
	c.StartAll()
	older := c.AddFrontEnd("fe2")
	older.WaitHealthy(harness.ReadyDeadline)
	expectSameSeatsIn := c.SellSeats()

	c.Lead("n1")
	expectRaiseBlocked(&c.Cluster, 1, `node n2 runs version "`+harness.OldVersion+`"; front end fe2`)
	harness.ExpectRefusal(t, older.Try("cluster", "upgrade", "--yes", "--to", "3"), exitUsage, "malformed_request")

	// An old leader would treat any raise as one to level 2. So the raise must be blocked before it gets there, even if
	// the front end cannot reach the leader, and sends it through a follower.
	c.Lead("n2")
	expectRaiseBlocked(&c.Cluster, 1, "node n2 runs version")
	c.Fault("n2", "partition", map[string]any{"peers": []string{cluster.FrontEnds}, "lastsMilliseconds": 5000})
	c.WaitDown("n2")
	expectRaiseBlocked(&c.Cluster, 1, "node n2 runs version")
	c.WaitHealthy(harness.ReadyDeadline)

	c.Lead("n1")
	c.Demsctl("cluster", "upgrade", "--yes", "--to", "2")
	c.ExpectLevel(2)
	expectSameSeatsIn(older)
	older.Demsctl("cluster", "upgrade", "--yes") // does nothing: level 2 is the highest that this front end knows
	expectRaiseBlocked(&c.Cluster, 2, "front end fe2")
	c.WaitEqual(harness.ReadyDeadline)
	c.ExpectNoAccusations()
}

// TestReleasedShopKeepsTicketTypes has the demsctl of 0.6.0, and so a Go client that knows no ticket types, confirm an
// order with types and put it again with one more seat.
func TestReleasedShopKeepsTicketTypes(t *testing.T) {
	const put = "order put a --customer TORC:ann seminar/TORM100599"

	old, c := filepath.Join(harness.ReleasedPrograms(t, release.Introducing(6)), "demsctl"), harness.StartDev(t, t.TempDir())
	c.Script(harness.Demsctl(),
		"event add seminar/TORM100599 --capacity 9 --seats-per-customer 3 --ticket-types Adult,Child",
		put+"=2 --ticket-types Adult,Child --hold-seconds 600")
	c.Script(old, "order show a --customer TORC:ann", put+"=2", put+"=3")

	// The first two tickets keep their types, and the third has none.
	shown := c.Script(harness.Demsctl(), "order show a --customer TORC:ann -o json")
	if !strings.Contains(shown, `"state":"booked"`) || !strings.Contains(shown, `"ticketTypes":["Adult","Child",null]`) {
		t.Errorf("the order is %s", shown)
	}
}

// TestOlderRelayPassesAnArchiveOn runs the demsctl of 0.6.0, the last release that cannot archive events.
func TestOlderRelayPassesAnArchiveOn(t *testing.T) {
	const knowsArchives = false
	expectArchiveRelayed(t, knowsArchives, filepath.Join(harness.ReleasedPrograms(t, release.Introducing(6)), "demsctl"))
}
