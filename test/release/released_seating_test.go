//go:build linux

package release

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// TestReleasedDemsctlBesideNumberedSeats runs the demsctl of each release from 0.3.0 on, and so their Go clients and
// relays, against a cluster that has done every operation of levels 4 and 5.
func TestReleasedDemsctlBesideNumberedSeats(t *testing.T) {
	harness.EachOf(t, harness.BuiltReleasesAt(3, harness.HighestLevel), func(t *testing.T, r release.Release) {
		old, c := filepath.Join(harness.ReleasedPrograms(t, r), "demsctl"), harness.StartDev(t, t.TempDir())
		useLevel4(&c.Cluster)
		useLevel5(&c.Cluster)
		file := filepath.Join(t.TempDir(), "plain.ndjson")
		run := func(arguments ...string) harness.Outcome {
			return harness.RunProgram(t, old, append(arguments, "--endpoint", c.URL, "--user", "TORM0001", "--log-dir", "none")...)
		}

		c.Script(old, "event add conference/TORM100531 --capacity 3")
		exported := run("export", "events", "conference/TORM100531", "--format", "ndjson")
		harness.MustSucceed(t, os.WriteFile(file, []byte(exported.Stdout), 0o600))
		if imported := run("import", file); exported.Status != 0 || imported.Status != 0 {
			t.Errorf("an event that uses nothing new is exported with %v\nand imported with %v", exported, imported)
		}

		for _, step := range []struct {
			line   string
			status int
			want   string
		}{
			{"order put b seminar/TORA100531=3 --customer TORC:dan", exitFailed, "not_together"}, // the plan has only pairs
			{"order put b seminar/TORA100531=2 --customer TORC:dan", exitOK, "Booked: order b"},
			{"schedule --customer TORC:ann", exitOK, "checked in"},
			{"event bookings seminar/TORM100531", exitOK, "order ticket-3"}, // the transfer created it, for the new ticket 3
			{"event list seminar", exitOK, "TORA100531 2"},                  // order b has taken two of its four seats
			{"export bookings --format ndjson", exitOK, "TORC:bob"},
			{"export events --format csv", exitOK, "TORM100531"},
			{"event remove seminar/TORM100531", exitOK, "rebooked"},
			{"changes", exitOK, "openSales"},
			{"order show c --customer TORC:eve", exitOK, "Booked: order c"},
			{"changes", exitOK, "reseatTicket"},
		} {
			got := run(strings.Fields(step.line)...)
			if got.Status != step.status || !strings.Contains(got.Stdout+got.Stderr, step.want) {
				t.Errorf("%s: %v\nwant %s", step.line, got, step.want)
			}
		}
		expectAllRelayed(&c.Cluster, old)
	})
}

// useLevel4 uses seating plans, blocked seats, a transfer, check-outs, and a waiting list that is served when sales
// open. The plan TOR:main has two pairs of seats, with an aisle (|) between them.
func useLevel4(c *harness.Cluster) {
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

// useLevel5 has TORC:eve take over a held order as order c, exchanges its two seats, and moves one. It needs the plan
// of useLevel4.
func useLevel5(c *harness.Cluster) {
	booked := c.Script(harness.Demsctl(),
		"event add tradeshow/TORE100531 --plan TOR:main --seats-per-customer 4",
		"order put cart tradeshow/TORE100531@1,3 --customer TORC:guest --hold-seconds 3600",
		"order put c tradeshow/TORE100531=2 --customer TORC:eve --from-order TORC:guest/cart")
	c.Script(harness.Demsctl(),
		"ticket reseat "+regexp.MustCompile(`ticket (\d+)`).FindStringSubmatch(booked)[1]+" 3 --exchange",
		"order put c tradeshow/TORE100531@1,4 --customer TORC:eve")
}

// expectAllRelayed checks that the relay of a demsctl posts every change as it is.
func expectAllRelayed(c *harness.Cluster, demsctl string) {
	t, folder := c.T, c.T.TempDir()
	url, next := harness.ReceiveWebhooks(t)
	secret := filepath.Join(folder, "secret")
	harness.MustSucceed(t, os.WriteFile(secret, []byte(harness.RelaySecret), 0o600))

	relay := harness.StartChild(t, folder, nil, demsctl, "changes", "--follow", "--endpoint", c.URL,
		"--post", url, "--cursor", filepath.Join(folder, "cursor"), "--secret-file", secret)
	t.Cleanup(func() { _ = relay.End(syscall.SIGKILL) })

	for want := range strings.Lines(c.Demsctl("changes", "-o", "json")) {
		hook := next()
		close(hook.Accept)
		if hook.Body != strings.TrimSpace(want) {
			t.Errorf("the receiver gets\n%s\nfor\n%s", hook.Body, want)
		}
	}
}
