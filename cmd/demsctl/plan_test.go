package main

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"dems/cmd/internal/cli"
)

const studio = "section,row,places,category\nPit,A,\"3,1 | 2,4\",stalls\nPit,B,1-6,stalls\n=箱,,１号,box\n"

// newStudio returns a cluster with the plan TOR:studio, and the event seminar/TORE040331 in it.
func newStudio(t *testing.T) *boxOffice {
	b := newRealBoxOffice(t)
	b.expect(cli.ExitDone, "plan put TOR:studio - --name Studio", studio, "Created: plan TOR:studio, 11 seats in 3 rows: box 1, stalls 10\n")

	const events = "event,plan,blocked,categories,seatsPerCustomer\nseminar/TORE040331,studio,\"Pit/B/5, 6\",standing=5,4\n"
	b.expect(cli.ExitDone, "import - --capacity 3", events, "Imported: 1 created.\n")
	b.expect(cli.ExitDone, "import - --capacity 3", events, "Imported: 1 unchanged.\n")
	return b
}

func TestPlanCommandsWarnOfAnEmptyKey(t *testing.T) {
	t.Parallel()

	b := newRealBoxOffice(t)
	for flag, want := range map[string]bool{"": false, " --idempotency-key=": true} {
		for _, line := range []string{"plan put TOR:studio -", "plan remove TOR:studio"} {
			if _, stderr := b.run(cli.ExitDone, line+flag, studio); strings.Contains(stderr, "--idempotency-key") != want {
				t.Errorf("%s printed %q, want a warning: %t", line+flag, stderr, want)
			}
		}
	}
}

func TestPlanCommands(t *testing.T) {
	t.Parallel()

	b := newStudio(t)
	b.run(cli.ExitDone, "plan show --event seminar/TORE040331", "") // the front end keeps this map for a moment
	b.run(cli.ExitDone, "import -", "customer,event,place\nann,seminar/TORE040331,Pit/A/1\n")
	b.expect(cli.ExitDone, "plan show --event seminar/TORE040331", "", `TOR:studio: Studio
Pit
  A  3 x | 2 4 (stalls)
  B  1 2 3 4 # # (stalls)
=箱
     １号 (box)
11 seats in 3 rows: box 1, stalls 10.
8 free, 1 taken (x), 2 blocked (#).
`)

	document, _ := b.run(cli.ExitDone, "plan show TOR:studio -o json", "")
	b.run(cli.ExitDone, "plan put TOR:studio -", document)
	b.run(cli.ExitRefused, "plan remove TOR:studio", "")

	const counted = "Row,Seats\nA,3\nTotal,3\n"
	const advised = "plan put TOR:club - --column 'Seats=count' --skip-invalid"
	_, stderr := b.run(cli.ExitUsage, "plan put TOR:club -", counted)
	wantText(t, stderr, "  demsctl "+advised+"\n")
	b.expect(cli.ExitRefused, advised+" --dry-run", counted, "TOR:club\n  A  1 2 3\n3 seats in 1 row.\n")
	b.expect(cli.ExitDone, "plan list", "", "PLAN        PLACES  NAME\nTOR:studio  11      Studio\n")
	b.run(cli.ExitRefused, advised, counted)
	b.expect(cli.ExitDone, "plan remove TOR:club", "", "Removed: plan TOR:club\n")
}

func TestGuestListWithPlaces(t *testing.T) {
	t.Parallel()

	const guests, line = "customer,Seat,Row\nann,1,a\nann,3,a\nbob,1-2,B\ncy,2,B\n", "import - --set event=seminar/TORE040331"
	const flags = " --column 'Row=place' --column 'Seat=place'"
	b := newStudio(t)

	// A manager of another city sees the hall only in its map.
	stdout, _ := b.as("MTLM0001").run(cli.ExitRefused, line+flags+" --dry-run", guests)
	wantText(t, stdout, "3 booked, 1 refused")

	_, stderr := b.run(cli.ExitUsage, line, guests)
	wantText(t, stderr, flags+"\n")
	stdout, _ = b.run(cli.ExitRefused, line+flags, guests)
	wantText(t, stdout, "row 5: refused seminar/TORE040331 for TORC:cy: place_taken")
	stdout, _ = b.as("MTLM0001").run(cli.ExitRefused, line+" --dry-run", "customer,place\ndi,Pit/A/1\n")
	wantText(t, stdout, "place_taken")
	b.expect(cli.ExitDone, "export bookings seminar/TORE040331", "", `customerID,eventID,eventType,seats,category,orderID,place
TORC:ann,TORE040331,seminar,2,stalls,,"Pit/A/1,Pit/A/3"
TORC:bob,TORE040331,seminar,2,stalls,,"Pit/B/1,Pit/B/2"
`)

	stdout, _ = b.run(cli.ExitRefused, line, "customer,place,quantity\nann,Pit/B/3-4,\ndi,Pit/A/2,2\ned,Pit/A/4,\ned,=箱//１号,\n")
	for _, want := range []string{"has 2 seats (stalls) at Pit/A/1,Pit/A/3", "List a seat number for every seat", "belong to several categories", ": 4 refused"} {
		wantText(t, stdout, want)
	}

	b.run(cli.ExitDone, "event add seminar/TORM040331 --capacity 9", "")
	b.expect(cli.ExitDone, "import - --set event=seminar/TORM040331", guests, "Imported: 3 booked, 1 unchanged.\n")
}

func TestPlansAndPlacesComeBackInBulk(t *testing.T) {
	t.Parallel()

	source := newStudio(t)
	source.run(cli.ExitDone, "plan put TOR:unused -", `[{"row":"007","places":"-1, 2-4 |","rank":2},{"row":"1.0","places":"None"}]`)
	source.run(cli.ExitDone, "import - --set event=seminar/TORE040331",
		"customer,place,category,orderID\nann,\"Pit/B/6,Pit/A/2\",,\nbob,=箱//１号,,x\nbob,,standing,x\ncy,,stalls,\n")

	export := func(b *boxOffice, format string) (files []string) {
		for _, kind := range []string{"plans", "events", "bookings"} {
			file, _ := b.run(cli.ExitDone, "export "+kind+" --format "+format, "")
			files = append(files, file)
		}
		return files
	}
	answer, err := http.Get(source.variables["DEMS_ENDPOINTS"] + "/v1/export")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	whole, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}

	want := export(source, "ndjson")
	for name, files := range map[string][]string{
		"csv": export(source, "csv"), "xlsx": export(source, "xlsx"), "ndjson": want[1:], "REST": {string(whole)},
	} {
		target := newRealBoxOffice(t)
		for _, file := range files {
			target.run(cli.ExitDone, "import -", file)
		}
		for i, got := range export(target, "ndjson") {
			if got != want[i] {
				t.Errorf("%s gives\n%s\nwant\n%s", name, got, want[i])
			}
		}
	}
}

func TestPlanFromPretixIsSold(t *testing.T) {
	t.Parallel()

	const rows = `"rows":[{"row_number":"1","seats":[{"seat_number":"1-1","position":{"x":0,"y":0}},
		{"seat_number":"1-2","position":{"x":0,"y":80}},{"seat_number":"1-3","position":{"x":0,"y":105}}]}]`
	b := newRealBoxOffice(t)
	_, notes := b.run(cli.ExitDone, "plan put TOR:club - --front right", `{"zones":[{"name":"Pit",`+rows+`},{"name":"Box",`+rows+`}]}`)
	wantText(t, notes, "Seats by section: Pit (3), Box (3).")
	wantText(t, notes, "warning: seats overlap (3 of 6 are hidden by others")

	b.run(cli.ExitDone, "import -", "event,plan,seatsPerCustomer\nseminar/TORE040331,club,2\n")
	b.run(cli.ExitDone, "book seminar/TORE040331 --customer TORC0001 --seats 2", "")
	exported, _ := b.run(cli.ExitDone, "export bookings", "")
	wantText(t, exported, "Pit/1/1.2,Pit/1/1.3")
}

func TestTableWithPositionsIsDrawn(t *testing.T) {
	t.Parallel()

	const sides = "row;seat;x;y\nA;1;1,5;2\nA;3;1;2\nA;2;3;2\nA;4;3,5;2\n"
	const advised = "plan put TOR:club - --column 'x=position'"
	b := newRealBoxOffice(t)
	_, stderr := b.run(cli.ExitUsage, "plan put TOR:club -", sides)
	wantText(t, stderr, "  demsctl "+advised+"\n")
	b.run(cli.ExitDone, advised, sides)

	exported, _ := b.run(cli.ExitDone, "export plans --format ndjson", "")
	wantText(t, exported, `"3,1 | 2,4"`)
	wantText(t, exported, `"positions":[[32,64],[48,64],[96,64],[112,64]]`)
}

func TestImportedPlanKeepsALimit(t *testing.T) {
	const rows = "event,plan,capacity\nseminar/TORE010531,studio,\nseminar/TORE020531,studio,\n" +
		"seminar/TORE030531,studio,\nseminar/TORE040531,studio,9\n"

	h := &theatre{t: t, getenv: environment(t, newFrontEnd(t), "DEMS_USER", "TORM0001")}
	wantRun(t, h.getenv, studio, cli.ExitDone, "plan", "put", "TOR:studio", "-")
	wantRun(t, h.getenv, "row,places\nA,1-6", cli.ExitDone, "plan", "put", "TOR:attic", "-")

	h.do(cli.ExitDone, "event add seminar/TORE010531 --capacity 10 --categories stalls=10,student=4")
	h.do(cli.ExitDone, "event add seminar/TORE020531 --capacity 5 --plan TOR:attic")
	h.do(cli.ExitDone, "event add seminar/TORE030531 --plan TOR:attic")
	h.do(cli.ExitDone, "event add seminar/TORE040531 --capacity 5 --plan TOR:attic")
	wantRun(t, h.getenv, rows, cli.ExitDone, "import", "-")

	for id, capacity := range map[string]string{"TORE010531": "10", "TORE020531": "5", "TORE030531": "11", "TORE040531": "9"} {
		h.says(cli.ExitDone, "event show seminar/"+id, "capacity "+capacity+",", "TOR:studio")
	}
}
