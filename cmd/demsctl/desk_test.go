package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dems/cmd/internal/cli"
)

const addPantomime = "event add seminar/TOR:pan --date 2098-06-14 --capacity 99 --seats-per-customer 4"

func TestClassSurvivesExportAndImport(t *testing.T) {
	t.Parallel()
	h := newTheatre(t)
	h.do(cli.ExitDone, addPantomime)
	const order = "order put trip seminar/TOR:pan=28 --customer TORC:class-4b"
	h.says(cli.ExitRefused, order, "too_many_seats")
	h.do(cli.ExitDone, order+" --over-limit")

	for _, format := range []string{"csv", "ndjson"} {
		other := newTheatre(t)
		other.do(cli.ExitDone, addPantomime)
		var exported, warnings strings.Builder
		run(t.Context(), []string{"export", "bookings", "--format", format}, strings.NewReader(""), &exported, &warnings, h.getenv)
		if format == "csv" {
			wantAll(t, warnings.String(), "--over-limit")
		}

		rows := exported.String()
		wantAll(t, wantRun(t, other.getenv, rows, cli.ExitRefused, "import", "-"), "too_many_seats", "--over-limit")
		wantRun(t, other.getenv, rows, cli.ExitDone, "import", "-", "--over-limit", "--dry-run")
		wantRun(t, other.getenv, rows, cli.ExitDone, "import", "-", "--over-limit")
		other.want(cli.ExitDone, "export bookings", masked(h.do(cli.ExitDone, "export bookings")))
	}
}

func TestTicketFind(t *testing.T) {
	t.Parallel()
	h := newTheatre(t)
	code := codePattern.FindString(h.do(cli.ExitDone, "order put web-7 seminar/TOR:gala/box --customer TORC:Anna-Muller"))

	for _, query := range []string{code, "1", "web-7", "müller anna"} {
		h.says(cli.ExitDone, "ticket find "+query, "TORC:Anna-Muller", "seminar/TOR:gala", "web-7")
	}
	h.says(cli.ExitDone, "ticket find nobody", "No tickets match.")
	h.says(cli.ExitDone, "ticket find 1 -o json", `"more"`)
	h.says(cli.ExitRefused, "ticket find 1 --user TORD:gate", "forbidden_role")

	logs, _ := filepath.Glob(filepath.Join(h.getenv("DEMS_LOG_DIR"), "TORM0001*"))
	if len(logs) != 1 {
		t.Fatalf("the user has the logs %q", logs)
	}
	if log, err := os.ReadFile(logs[0]); !strings.Contains(string(log), "searchTickets") || strings.Contains(string(log), code) {
		t.Errorf("the user log lacks the searches, or has the code (%v):\n%s", err, log)
	}
}

func TestCloseAtEnd(t *testing.T) {
	t.Parallel()
	s := newPastSeason(t)
	s.want(cli.ExitDone, "settings --close-at-end", "Monthly limit: 3\nClose when over: no\nClose at end: yes\nOffline doors: no\n")
	s.says(cli.ExitRefused, "book seminar/TOR:gala --user TORC:bob", "sales_closed")
	s.want(cli.ExitDone, "settings --close-at-end=false --close-when-over", "Monthly limit: 3\nClose when over: yes\nClose at end: no\nOffline doors: no\n")
}
