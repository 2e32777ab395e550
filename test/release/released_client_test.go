//go:build linux

package release

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// buildAgainst compiles a program of testdata against the source of a release.
func buildAgainst(t *testing.T, r release.Release, name string) string {
	source, program := harness.SharedSource(t, r), filepath.Join(t.TempDir(), name)
	added := filepath.Join(source, "test", "added", name) // the same in every run, so that the build is cached
	harness.MustSucceed(t, os.CopyFS(added, os.DirFS(filepath.Join("testdata", name))))
	defer os.RemoveAll(added)
	harness.BuildCached(t, added, program, ".")
	return program
}

// TestReleasedClientAtTheBoxOffice runs programs with the Go client of each release. The first one
// knows nothing of titles, holds and waiting lists, and works on events that have them.
func TestReleasedClientAtTheBoxOffice(t *testing.T) { harness.EachBuiltRelease(t, runReleasedClient) }

func runReleasedClient(t *testing.T, r release.Release) {
	shop, consumer := buildAgainst(t, r, "shop"), ""
	if r.Level >= 2 {
		consumer = buildAgainst(t, r, "consumer")
	}

	runAt := func(t *testing.T, level int) {
		nodes := 1 // what a client sees of the other nodes doesn't depend on the level
		if level == harness.HighestLevel {
			nodes = 3
		}
		c := harness.StartDevOf(t, nodes, t.TempDir(), fmt.Sprint("DEMSD_LEVEL=", level))
		expectReleasedShop(&c.Cluster, shop)
		if consumer != "" {
			expectReleasedConsumer(&c.Cluster, consumer, level, r.Level)
		}
	}

	// The levels spend most of their time waiting, so several share this test's place among the parallel tests.
	var levels errgroup.Group
	levels.SetLimit(3)
	for level := 2; level <= harness.HighestLevel; level++ {
		levels.Go(func() error {
			t.Run(fmt.Sprint("level ", level), func(t *testing.T) { runAt(t, level) })
			return nil
		})
	}
	harness.MustSucceed(t, levels.Wait())
}

func expectReleasedShop(c *harness.Cluster, shop string) {
	t := c.T
	c.Script(harness.Demsctl(),
		`event add seminar/TORM100531 --capacity 2 --title '<script>' --start-time 9:00 --offer-seconds 3600`,
		`event add seminar/TORA100531 --capacity 5 --title 'Café "Zoë"; 東京' --closes 2099-01-01T00:00:00Z`,
		`hold seminar/TORM100531 --customer MTLC0001 --seconds 3600`,
		`hold seminar/TORM100531 --customer MTLC0002 --seconds 3600`,
		`waitlist join seminar/TORM100531 --customer MTLC0003`)

	// testdata/shop prints a line for each result.
	want := joinLines(
		"listed TORM100531 2 0 0", // capacity, booked, available: both seats are held
		"listed TORA100531 5 0 5",
		"browsed 2",   // events
		"scheduled 0", // the hold of MTLC0001 is not a booking
		"refused event_full",
		"booked the held seat", // for MTLC0001
		"booked a free seat",   // of TORA100531
		"updated the capacity", // of TORA100531, to 9
		"would move 1",         // the preview of removing TORM100531
		"removed MTLC0001 rebooked TORA100531",
	)
	c.WaitBrowsed("TORA100531")
	if got := harness.RunProgram(t, shop, c.URL); got.Status != 0 || got.Stdout != want {
		t.Errorf("%v\nwant\n%s", got, want)
	}

	// The new capacity has left the details alone.
	got := c.Script(harness.Demsctl(), "event show seminar/TORA100531")
	if !strings.Contains(got, "capacity 9, booked 2,") || !strings.Contains(got, `Café "Zoë"; 東京`) {
		t.Errorf("the event is now\n%s", got)
	}
}

// expectReleasedConsumer runs a program that uses the client's features of level 2. Its last step saves a backup. With
// 0.2.0 (knownLevel 2), that fails if the cluster's level is higher. Later releases can save a backup of any level.
func expectReleasedConsumer(c *harness.Cluster, consumer string, level, knownLevel int) {
	// testdata/consumer prints a line for each result.
	want := joinLines(
		"exported 3 of 3 lines",       // the event and the two bookings that the shop has left
		"created Hamlet",              // with one seat
		"refused precondition_failed", // an update for the wrong revision
		"batch 1 201",                 // line and status: a hold
		"batch 2 201",                 // another customer joins the waiting list
		"batch 3 409",                 // and tries to join again
		"released",
		"changed addEvent 0", // each change, with the number of its effects
		"changed holdSeat 0",
		"changed joinWaitlist 0",
		"changed releaseHold 1", // the seat goes to the waiting customer
		"followed cancelEvent",
		"refused history_gone", // a position in another cluster's feed
		"logged 7",             // in the city log: the five changes and the two rejections
	)
	got := harness.RunProgram(c.T, consumer, c.URL, filepath.Join(c.T.TempDir(), "backup"))
	endsRight := got.Status != 0 && strings.Contains(got.Stderr, "newer")
	if level <= knownLevel || knownLevel > 2 {
		want, endsRight = want+fmt.Sprintln("saved level", level), got.Status == 0
	}
	if !endsRight || got.Stdout != want {
		c.T.Errorf("%v\nwant\n%s", got, want)
	}
}
