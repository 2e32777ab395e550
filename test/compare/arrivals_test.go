package main

import (
	"os/exec"
	"strings"
	"testing"

	"dems/test/compare/internal/arrivals"
)

// The table has a column for each combination of an entrance (one front end, three, or nginx) and a kind of client.
// Every visitor must get a seat, although 100 other connections send nothing and 100 stall in their TLS handshakes.
func TestEveryArrivalGetsASeat(t *testing.T) {
	if _, err := exec.LookPath("nginx"); err != nil {
		t.Skip("it needs Debian's package nginx-light")
	}
	expectSeatsForAll(t, len(entranceKinds)*len(arrivals.Clients), "-arrive", "1s", "-wait", "0s",
		"-entrances", "one,three,nginx", "-clients", "page,files,api", "-silent", "100", "-stalled", "100", "-distance", "50ms")
}

// The visitors wait 20 seconds for sales to open, during which their pages must send requests.
func TestWaitingVisitorsPollAndGetASeat(t *testing.T) {
	const columns = 1 // one entrance and one kind of client
	table := expectSeatsForAll(t, columns, "-arrive", "1s", "-wait", "20s", "-choose", "3s", "-clients", "page")
	if !strings.Contains(table, string(waitingRate)) || strings.Contains(table, string(waitingRate)+" | 0 (0)") {
		t.Errorf("the visitors did not poll:\n%s", table)
	}
}

// The visitors sign in by email first, and the limits on accounts must turn none of them away.
func TestVisitorsWithAccountsGetASeat(t *testing.T) {
	const columns = 2 // without and with accounts
	table := expectSeatsForAll(t, columns, "-arrive", "1s", "-wait", "4s", "-clients", "page", "-accounts")
	if !strings.Contains(table, string(lastOfNoMail)) {
		t.Errorf("the columns are not compared:\n%s", table)
	}
}

// expectSeatsForAll runs a sale to 300 visitors, and returns its table. A cell has the form "median (worst round)", and
// every cell in the rows that count failures must be "0 (0)".
func expectSeatsForAll(t *testing.T, columns int, flags ...string) string {
	t.Helper()
	var table, log strings.Builder
	err := run(t.Context(), append(flags, "-arrivals", "300", "-rounds", "1", "-dir", t.TempDir()), nil, &table, &log)
	for _, row := range []figure{unseated, failedScans, failedShop, interruptions} {
		if err != nil || !strings.Contains(table.String(), string(row)+" |"+strings.Repeat(" 0 (0) |", columns)) {
			t.Fatalf("%v\n%s\n%s", err, &table, &log)
		}
	}
	return table.String()
}
