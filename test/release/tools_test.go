//go:build linux

package release

import (
	"errors"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/client"
	"dems/test/internal/harness"
)

// TestToolsOfBothVersions has the last release's tools read a cluster of this version that has used seating plans, offline
// doors and contacts.
func TestToolsOfBothVersions(t *testing.T) {
	t.Parallel()
	oldMirror, mirror := lastReleased(t, "demsmirror"), harness.Demsmirror(t)
	c := harness.StartDevOf(t, 1, t.TempDir())
	shared, fresh := filepath.Join(t.TempDir(), "shared.db"), filepath.Join(t.TempDir(), "fresh.db")
	run := func(program string, arguments ...string) string {
		return harness.RunTool(t, "", program, append(arguments, "--endpoint", c.URL, "--timeout", "1m")...)
	}

	// The mirrors take turns on one file, as after a downgrade and an upgrade.
	useSeatingPlans(&c.Cluster)
	run(mirror, shared)
	moveSeats(&c.Cluster)
	scannedAt := useOfflineDoors(&c.Cluster)
	useContacts(&c.Cluster)
	run(oldMirror, "--verify", shared)
	run(mirror, "--verify", shared)

	// A copy that the release makes from scratch must have the same tickets.
	run(oldMirror, fresh)
	if got := run(oldMirror, "--query", "select checked_in_at from tickets", fresh); !strings.Contains(got, scannedAt) {
		t.Errorf("the release has not copied the late scan at %s:\n%s", scannedAt, got)
	}
	const tickets = "select * from tickets order by number"
	if got, want := run(oldMirror, "--query", tickets, fresh), run(mirror, "--query", tickets, shared); got != want {
		t.Errorf("the release has copied\n%s\nwant\n%s", got, want)
	}

	// The release's relay posts every change as this version prints it.
	const anySize = 1 << 20
	want := strings.ReplaceAll(c.Demsctl("changes", "-o", "json"), "\n", "")
	if got := relayed(t, lastReleased(t, "demsctl"), c.URL, anySize); got != want {
		t.Errorf("the release relays\n%s\nwant\n%s", got, want)
	}
}

// useSeatingPlans uses seating plans, blocked seats, a transfer, check-outs, and a waiting list that is served when sales
// open. The plan TOR:main has two pairs of seats, with an aisle (|) between them.
func useSeatingPlans(c *harness.Cluster) {
	mustCreateInBatch(c,
		`{"op":"putPlan","planID":"TOR:main","rows":[{"places":"1,2 | 3,4"}]}`,
		`{"op":"putPlan","planID":"TOR:spare","rows":[{"places":"1"}]}`)
	c.Demsctl("--user", "TORM0001", "--log-dir", "none", "plan", "remove", "TOR:spare")
	c.Script(harness.Demsctl(),
		"event add seminar/TORA100531 --plan TOR:main --seats-per-customer 4",
		"event add seminar/TORM100531 --plan TOR:main --seats-per-customer 4 --blocked 3-4",
		"order put a seminar/TORM100531@1,2 --customer TORC:ann --if-absent",
		"ticket transfer 1 TORC:bob",
		"check-in seminar/TORM100531 --ticket 2",
		"check-in seminar/TORM100531 --ticket 2 --out",
		"check-in seminar/TORM100531 --ticket 2",
		"check-in seminar/TORM100531 --out --all",
		"waitlist join seminar/TORM100531 --customer TORC:cleo --apart")

	// To get an openSales change, unblock seat 3 and set the sales to open in a second, while TORC:cleo is waiting. On
	// a slow machine, that second may pass before the command arrives, so she gets the seat immediately. Then undo
	// that, and retry.
	harness.Eventually(c.T, time.Minute, "a list that awaits the opening", func() error {
		opens := time.Now().Add(time.Second).Format(time.RFC3339Nano)
		if strings.Contains(c.Script(harness.Demsctl(), "event add seminar/TORM100531 --blocked 4 --opens "+opens), "waiting 1") {
			return nil
		}
		c.Script(harness.Demsctl(),
			"cancel seminar/TORM100531 --customer TORC:cleo",
			"event add seminar/TORM100531 --blocked 3-4",
			"waitlist join seminar/TORM100531 --customer TORC:cleo")
		return errors.New("sales had opened already")
	})
	harness.Eventually(c.T, time.Minute, "the opening", func() error {
		if !strings.Contains(c.Demsctl("changes"), "openSales") {
			return errors.New("no change is openSales")
		}
		return nil
	})
}

// moveSeats has TORC:eve take over a held order as order c, exchanges its two seats, and moves one. It needs the plan
// of useSeatingPlans.
func moveSeats(c *harness.Cluster) {
	booked := c.Script(harness.Demsctl(),
		"event add tradeshow/TORE100531 --plan TOR:main --seats-per-customer 4",
		"order put cart tradeshow/TORE100531@1,3 --customer TORC:guest --hold-seconds 3600",
		"order put c tradeshow/TORE100531=2 --customer TORC:eve --from-order TORC:guest/cart")
	c.Script(harness.Demsctl(),
		"ticket reseat "+regexp.MustCompile(`ticket (\d+)`).FindStringSubmatch(booked)[1]+" 3 --exchange",
		"order put c tradeshow/TORE100531@1,4 --customer TORC:eve")
}

// useOfflineDoors turns offline doors on, and sends what a scanner has done while it was offline. It returns the time of the one
// check-in that remains, with milliseconds.
func useOfflineDoors(c *harness.Cluster) string {
	t := c.T
	c.Demsctl("settings", "--offline-doors")
	c.Script(harness.Demsctl(), "event add seminar/TOR:doors --date 2099-01-01 --capacity 9 --seats-per-customer 4")

	manager, _ := dems.ParseUserID("TORM0001")
	customer, _ := dems.ParseUserID("TORC:ann")
	api, err := client.New(client.Config{Endpoints: []string{c.URL}, User: manager, Token: c.Tokens(), Timeout: time.Minute})
	harness.MustSucceed(t, err)
	defer api.Close()

	event := dems.KeyOf("seminar", dems.EventID{City: manager.City, Name: "doors"})
	const holdSeconds = 0 // books immediately
	sold, err := api.PutOrder(t.Context(), customer, "late", []dems.Item{{Event: event, Seats: 2}}, holdSeconds)
	harness.MustSucceed(t, err)

	scannedAt := time.Now().Add(-time.Hour).Truncate(time.Millisecond).UTC()
	// The first guest enters and leaves. The check-in of the second is undone.
	for i, ops := range [][]dems.Op{{dems.CheckIn, dems.CheckOut}, {dems.CheckIn, dems.UndoCheckIn}} {
		ticket := dems.Party{Ticket: sold.Order.Items[0].Tickets[i].Number}
		for _, op := range ops {
			_, err := api.Do(t.Context(), dems.Command{Op: op, Event: event, Party: ticket, ScannedAt: scannedAt})
			harness.MustSucceed(t, err)
		}
	}
	return scannedAt.Format("2006-01-02T15:04:05.000Z")
}

// useContacts stores two contacts and erases one. None of that appears in the change feed.
func useContacts(c *harness.Cluster) {
	manager, _ := dems.ParseUserID("TORM0001")
	ann, _ := dems.ParseUserID("TORC:ann")
	bob, _ := dems.ParseUserID("TORC:bob")
	api, err := client.New(client.Config{Endpoints: []string{c.URL}, User: manager, Token: c.Tokens(), Timeout: time.Minute})
	harness.MustSucceed(c.T, err)
	defer api.Close()

	_, err = api.WriteContacts(c.T.Context(), []dems.ContactWrite{
		{Customer: ann, Name: "Ann Côté", Email: "ann@example.org", SignIn: new(true)}, {Customer: bob, Name: "Bob Côté"},
	})
	harness.MustSucceed(c.T, err)
	_, err = api.EraseContact(c.T.Context(), bob)
	harness.MustSucceed(c.T, err)
}
