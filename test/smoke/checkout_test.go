//go:build linux

package smoke

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dems/test/internal/harness"
)

// TestCheckoutExample sells the event with two seats of the example programme, and a paid one with categories.
func TestCheckoutExample(t *testing.T) {
	t.Parallel()

	checkout := filepath.Join(t.TempDir(), "checkout")
	if output, err := exec.Command("go", "build", "-o", checkout, "../../examples/checkout").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	c := harness.StartDev(t, t.TempDir())

	const event = "seminar/TORE040331"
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
		output  string
	}{
		{manager("import", "../../examples/programme.csv"), 0, `^Imported: 6 created\.\n$`},
		{buy("1", "TORC0001"), 0, sold},
		{buy("1", "TORC0001"), 0, sold}, // as after a crash
		{buy("2", "TORC0002", "-decline"), 1, `^held until \S+\nthe card was declined\n$`},
		{buy("3", "MTLC0003"), 0, sold}, // the released seat
		{buy("4", "TORC0004"), 1, `^no seat: event_full`},
		{manager("export", "bookings", event), 0, `^customerID,eventID,eventType\S*\nTORC0001,\S+\nMTLC0003,\S+\n$`},

		{manager(strings.Fields(addGala)...), 0, `^Created`},
		{buyGala("1042", "TORC:alice", "stalls", "2"), 0, `^held until \S+\npaid\nbooked\n(ticket sent for .+\n){2}$`},
		{buyGala("1043", "TORC:bob", "stalls", "3"), 1, `^no seat: event_full`},
		{buyGala("1044", "TORC:bob", "balcony", "0"), 1, `^-seats is from 1 to 100\n$`},
		{buy("5", "TORC:bob", "-event", "conference/TOR:gala", "-category", "balcony", "-shop", "TORC:bob"), 1, `forbidden_role`},
	} {
		got := harness.RunProgram(t, step.command[0], step.command[1:]...)
		if got.Status != step.status || !regexp.MustCompile(step.output).MatchString(got.Stdout+got.Stderr) {
			t.Fatalf("%q: %v\nwant status %d and %s", step.command, got, step.status, step.output)
		}
	}
}
