//go:build linux

package smoke

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dems/test/internal/harness"
)

// TestCheckoutExample runs examples/checkout. It sells out an event of examples/programme.csv, and then sells seats of
// a paid event with categories.
func TestCheckoutExample(t *testing.T) {
	t.Parallel()

	programs := t.TempDir()
	harness.MustSucceed(t, harness.Build(programs, "dems/examples/checkout"))
	checkout := filepath.Join(programs, "checkout")
	c := harness.StartDev(t, t.TempDir())

	const event = "seminar/TORE040331" // it has two seats
	manager := func(arguments ...string) []string {
		return append([]string{harness.Demsctl(), "--endpoint", c.URL, "--user", "TORM0001", "--log-dir", "none"}, arguments...)
	}
	buy := func(order, customer string, more ...string) []string {
		return append([]string{checkout, "-endpoint", c.URL, "-event", event, "-order", order, "-customer", customer},
			more...)
	}
	buyGala := func(order, customer, category, seats string) []string {
		return buy(order, customer, "-event", "conference/TOR:gala", "-category", category, "-seats", seats)
	}
	const addGala = "event add conference/TOR:gala --date 2031-05-16 --capacity 6 " +
		"--categories stalls=4,balcony=2 --seats-per-customer 4 --paid"
	const sold = `^held until \S+\npaid\nbooked\nticket sent for change \d+\.\d+\n$`

	for _, step := range []struct {
		command []string
		status  int
		output  string // a regular expression
	}{
		{manager("import", "../../examples/programme.csv", "--ids", "auto"), exitOK, `^Imported: 6 created\.\n$`},
		{buy("1", "TORC0001"), exitOK, sold},
		{buy("1", "TORC0001"), exitOK, sold}, // running it again, as after a crash, takes no second seat
		{buy("2", "TORC0002", "-decline"), exitFailed, `^held until \S+\nthe card was declined\n$`},
		{buy("3", "MTLC0003"), exitOK, sold}, // gets the seat that the declined order has released
		{buy("4", "TORC0004"), exitFailed, `^no seat: event_full`},
		{manager("export", "bookings", event), exitOK, `^customerID,eventID,eventType\S*\nTORC0001,\S+\nMTLC0003,\S+\n$`},

		{manager(strings.Fields(addGala)...), exitOK, `^Created`},
		{buyGala("1042", "TORC:alice", "stalls", "2"), exitOK, `^held until \S+\npaid\nbooked\n(ticket sent for .+\n){2}$`},
		{buyGala("1043", "TORC:bob", "stalls", "3"), exitFailed, `^no seat: event_full`}, // two of the four are left
		{buyGala("1044", "TORC:bob", "balcony", "0"), exitFailed, `^-seats is from 1 to 100\n$`},
		// A customer can't act as the shop for a paid event.
		{buy("5", "TORC:bob", "-event", "conference/TOR:gala", "-category", "balcony", "-shop", "TORC:bob"), exitFailed, `forbidden_role`},
	} {
		got := harness.RunProgram(t, step.command[0], step.command[1:]...)
		if got.Status != step.status || !regexp.MustCompile(step.output).MatchString(got.Stdout+got.Stderr) {
			t.Fatalf("%q: %v\nwant status %d and %s", step.command, got, step.status, step.output)
		}
	}
}
