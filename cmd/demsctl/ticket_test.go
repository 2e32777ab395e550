package main

import (
	"strings"
	"testing"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
)

// newSeatedTheatre adds an event with five places. The order a of TORC:ann has the first two, whose codes it returns.
func newSeatedTheatre(t *testing.T) (h *theatre, codes []string) {
	h = newTheatre(t)
	manager, _ := dems.ParseUserID("TORM0001")
	api, err := client.New(client.Config{Endpoints: []string{h.frontEnd.URL}, User: manager})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()

	plan := dems.Plan{ID: "TOR:main", Rows: []dems.PlanRow{{Section: "東", Row: "A", Places: "1-3 | 4,5"}}}
	if _, err := api.PutPlan(t.Context(), plan); err != nil {
		t.Fatal(err)
	}
	h.do(cli.ExitDone, "event add seminar/TORE100531 --plan tor:Main --blocked 東/A/5 --seats-per-customer 4")
	return h, codePattern.FindAllString(h.do(cli.ExitDone, "--user TORC:ann order put a seminar/TORE100531 --places 東/A/1,東/A/2"), -1)
}

// says runs a line whose output must have some parts.
func (h *theatre) says(status int, line string, parts ...string) {
	h.t.Helper()
	got := masked(h.do(status, line))
	for _, part := range parts {
		if !strings.Contains(got, part) {
			h.t.Errorf("%s prints\n%swithout %q", line, got, part)
		}
	}
}

func TestPlacesAndConditionsOfOrders(t *testing.T) {
	h, _ := newSeatedTheatre(t)
	const hold = "hold seminar/TORE100531 --customer TORC:bob --seconds 1209600"

	h.says(cli.ExitRefused, hold+" --places 東/A/2 --places 東/A/3", "place_taken", "concerns the seat 東/A/2\n")
	h.says(cli.ExitUsage, hold+" --places ''", "section, row and number")
	h.says(cli.ExitRefused, hold+" --seats 2", "not_together", "--apart")
	h.says(cli.ExitDone, hold+" --seats 2 --apart", "2 seats, seats 東/A/")
	h.says(cli.ExitDone, "event bookings seminar/TORE100531 --held", "seat 東/A/4")

	h.says(cli.ExitDone, "--user TORC:ann order show a", "ticket 2  CODE  seat 東/A/2", "revision: 2")
	h.says(cli.ExitRefused, "--user TORC:ann order put a seminar/TORE100531 --if-absent", "precondition_failed")
	h.says(cli.ExitDone, "--user TORC:ann order put a seminar/TORE100531@東/A/2 --if-revision 2", "ticket 2")
	h.says(cli.ExitRefused, "--user TORC:ann order cancel a --if-revision 2", "precondition_failed")
	h.says(cli.ExitDone, "event remove seminar/TORE100531", "ticket 2, because there is no event to move to")
	h.says(cli.ExitDone, "changes", "plan TOR:main: created", "TORE100531@東/A/1,東/A/2", "ticket 2, because there is no")
}

func TestTicketsArePassedOnAndStepOut(t *testing.T) {
	h, codes := newSeatedTheatre(t)
	const door = "check-in seminar/TORE100531 "

	h.says(cli.ExitUsage, "ticket transfer 1 ''", "specify exactly one recipient")
	h.says(cli.ExitDone, "ticket replace 1", "ticket 1 by ticket 3")
	h.want(cli.ExitDone, "ticket transfer 3 TORC:bob --order gift", `
Replaced: ticket 3 by ticket 4 of seminar/TORE100531 for TORC:bob, seat 東/A/1, order gift
  code CODE
`)

	h.says(cli.ExitUsage, door+"--all", "--out")
	h.says(cli.ExitUsage, door+"--ticket 2 "+codes[1], "only one")
	h.says(cli.ExitUsage, door+"--undo 2 --out", "cannot be combined")
	h.says(cli.ExitDone, door+"--ticket 2", "Checked in: ticket 2")

	scans := wantRun(t, h.getenv, codes[1]+"\n"+codes[1], cli.ExitRefused, splitWords(door+"--out")...)
	if !strings.Contains(scans, "1  OUT      ticket 2") || !strings.Contains(scans, "2  REFUSE   not_inside") {
		t.Errorf("the scanner prints\n%s", scans)
	}
	h.says(cli.ExitDone, "ticket show 2", "code CODE, checked in TIME, now outside")
	h.says(cli.ExitDone, "event show seminar/TORE100531", "checked in 1, inside 0", "東/A/5")
	h.says(cli.ExitDone, "event list", "INSIDE")
	h.says(cli.ExitDone, door+codes[1], "back again")
	h.says(cli.ExitDone, door+"--out --all", "all 1 who")
	h.says(cli.ExitDone, "changes", "ticket 3 of TORC:ann is void", "checkedIn again", "all 1 who")
}

func TestReseatingNamesWhoNeedsANewTicket(t *testing.T) {
	h, _ := newSeatedTheatre(t)
	const bob = "order put b --customer TORC:bob seminar/TORE100531"

	h.do(cli.ExitDone, "order put cart seminar/TORE100531=2 --apart --customer TORC:guest --hold-seconds 60")
	h.says(cli.ExitUsage, bob+" --from-order cart", "TORC:guest-7/cart")
	h.says(cli.ExitDone, bob+"=2 --from-order TORC:guest/cart", "not side by side")
	h.says(cli.ExitDone, bob+"@東/A/4,東/A/5", "TORC:bob needs a new ticket: ticket 3 moves from 東/A/3 to 東/A/5")

	h.says(cli.ExitUsage, "ticket reseat 1", "specify one seat")
	h.says(cli.ExitRefused, "ticket reseat 1 --place 東/A/5", "place_taken")
	h.want(cli.ExitDone, "ticket reseat 1 東/A/5 --exchange", `
Reseated: ticket 1 of seminar/TORE100531 for TORC:ann, seat 東/A/5, order a
  the party of ticket 1 is not side by side
  the party of ticket 3 is not side by side
  code CODE
TORC:ann needs a new ticket: ticket 1 moves from 東/A/1 to 東/A/5
TORC:bob needs a new ticket: ticket 3 moves from 東/A/5 to 東/A/1
`)
	h.says(cli.ExitDone, "event bookings seminar/TORE100531", "seat 東/A/5, order a, not side by side")
	h.says(cli.ExitDone, "changes", "order cart is released", "TORC:bob: ticket 3 moves from 東/A/5 to 東/A/1")
	h.says(cli.ExitDone, "event remove seminar/TORE100531 --to seminar/TORM100531 --dry-run",
		"TORC:ann would need a new ticket: ticket 2 moves from 東/A/2 to a seat without a number")
}

// TestPlanKeepsALimit also shows the door a section with a no-break space.
func TestPlanKeepsALimit(t *testing.T) {
	h := &theatre{t: t, getenv: environment(t, newFrontEnd(t), "DEMS_USER", "TORM0001")}
	wantRun(t, h.getenv, "{\"rows\":[{\"section\":\"Loge\u00a012\",\"category\":\"stalls\",\"places\":\"1-10\"}]}",
		cli.ExitDone, "plan", "put", "TOR:main", "-")

	h.do(cli.ExitDone, "event add seminar/TORE100531 --capacity 10 --categories stalls=10,student=4")
	h.says(cli.ExitDone, "event add seminar/TORE100531 --plan TOR:main", "capacity 10,", "no numbered seats for student")

	code := codePattern.FindString(h.do(cli.ExitDone, "--user TORC:ann order put a seminar/TORE100531/stalls"))
	if scan := wantRun(t, h.getenv, code, cli.ExitDone, "check-in", "seminar/TORE100531"); !strings.Contains(scan, "Loge\u00a012") {
		t.Errorf("the door sees %q", scan)
	}
}
