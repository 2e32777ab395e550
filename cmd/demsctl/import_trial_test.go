package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/go-json-experiment/json"
	"pgregory.net/rapid"

	"dems/cmd/demsctl/internal/cli"
	"dems/internal/importer"
)

func TestDryRunSaysWhatTheRunDoes(t *testing.T) {
	t.Parallel()

	b, round := newRealBoxOffice(t), 0
	b.run(cli.ExitDone, "plan put TOR:plain -", "row,places\nA,1-3|4\nB,1-2")
	b.run(cli.ExitDone, "plan put TOR:priced -", "row,places,category\nA,1-3|4,a\nB,1-2,b")
	b.run(cli.ExitDone, "plan put TOR:small -", "row,places,category\nA,2-3,a")

	rapid.Check(t, func(t *rapid.T) {
		round++
		draw := func(values ...string) string { return rapid.SampledFrom(values).Draw(t, "value") }
		isSeated := rapid.Bool().Draw(t, "seated")
		seated := func(values ...string) string {
			if !isSeated {
				return ""
			}
			return draw(values...)
		}
		cities := []string{"TOR", "TOR", "TOR", "TOR", "MTL"}
		event := func(i int) string { return fmt.Sprintf("seminar/%s:r%d-%d", cities[i], round, i) }
		anyEvent := func() string { return event(rapid.IntRange(0, len(cities)-1).Draw(t, "event")) }
		anyCustomer := func() string { return fmt.Sprintf("%sC:r%d-%s", draw("TOR", "OTW", "OTW"), round, draw("a", "b")) }

		outcomeOf := func(b *boxOffice, line, table string) (outcome string) {
			var stdout, stderr strings.Builder
			status := run(t.Context(), strings.Fields(line), strings.NewReader(table), &stdout, &stderr, b.getenv)
			if !strings.HasPrefix(line, "import") {
				return ""
			}

			var report struct {
				importer.Counts
				Rows []struct {
					Row  int    `json:"row"`
					Code string `json:"code"`
				} `json:"rows"`
			}
			if err := json.Unmarshal([]byte(stdout.String()), &report); err != nil {
				t.Fatalf("%v in %s%s", err, &stdout, &stderr)
			}

			outcome = fmt.Sprintf("status %d, %+v", status, report.Counts)
			for _, row := range report.Rows {
				if row.Code != "" {
					outcome += fmt.Sprint(row)
				}
			}
			return outcome
		}
		compare := func(b *boxOffice, table string) {
			if dry, done := outcomeOf(b, "import - -o json --dry-run", table), outcomeOf(b, "import - -o json", table); dry != done {
				t.Fatalf("%s\nthe dry run has %s\nand the run has %s", table, dry, done)
			}
		}

		for range 2 {
			events := map[string]string{}
			for i, city := range cities {
				plan, capacity := seated("TOR:plain", "TOR:priced", "", "TOR:small", "TOR:missing"), draw("9", "4", "2")
				if plan != "" {
					capacity = draw("", capacity)
				}
				events[city] += fmt.Sprintf("%s,2031-03-04,%s,%s,%s,%s,%s\n", event(i), capacity, draw("4", "2", "1"),
					draw("", "", "", `"a=3,b=2"`, "a=1"), plan, seated("", "", "/A/2", "/B/1-2"))
			}
			for _, city := range []string{"TOR", "MTL"} {
				compare(b.as(city+"M0001"), "event,date,capacity,seatsPerCustomer,categories,plan,blocked\n"+events[city])
			}
			outcomeOf(b, "hold "+anyEvent()+" --customer "+anyCustomer()+draw("", " --seats 2", " --seats 2 --category a"), "")

			bookings := "customer,event,seats,category,orderID,place\n"
			for range rapid.IntRange(1, 12).Draw(t, "rows") {
				bookings += strings.Join([]string{
					anyCustomer(), anyEvent(), draw("", "1", "2", "3"), draw("", "", "", "a", "b"), draw("", "", "x", "y"),
					seated("", "", "/A/1", "/A/2", "/A/2-3", "/B/1", "/C/1"),
				}, ",") + "\n"
			}
			compare(b, bookings)
		}
	})
}

func TestDryRunSellsSeatsInTheOrderOfSending(t *testing.T) {
	t.Parallel()

	// Bob's order is complete first, but Ann's has the earlier row for the last seat.
	const orders = "customer,event,orderID\nann,seminar/TORE040331,x\nbob,seminar/TORE040331,x\nann,seminar/TORA040331,x\n"
	b := newSale(t)
	for _, line := range []string{"import - --dry-run", "import -"} {
		stdout, _ := b.run(cli.ExitRefused, line, orders)
		wantText(t, stdout, ": 2 booked, 1 refused.\n")
	}
}

func TestAdviceIsTriedOnAGuestList(t *testing.T) {
	t.Parallel()

	const guests = "Order #,Order Date,Email,Ticket Type,Status\n" +
		"70,2031-01-14,a@example.org,Stalls,Paid\n70,2031-01-14,a@example.org,Stalls,Paid\n70,2031-01-14,a@example.org,Student,Paid\n" +
		"71,2031-01-15,b@example.org,Stalls,Paid - refunded\n"
	const line = "import - --set event=seminar/TORM040331"
	b := newSale(t)

	_, stderr := b.run(cli.ExitUsage, "import -", guests)
	wantText(t, stderr, "demsctl import - --column 'Order #=customerID' --set 'event=TYPE/ID' --only 'Status=Paid'")

	_, stderr = b.run(cli.ExitUsage, "import -", "Order #,Event ID,Email\n70,4711,a@example.org\n")
	wantText(t, stderr, "demsctl import - --set 'event=TYPE/ID'\n")

	_, stderr = b.run(cli.ExitUsage, line, guests)
	wantText(t, stderr, `the column has "Paid" (3), "Paid - refunded" (1)`)
	wantText(t, stderr, "In a dry run with them, 3 of 4 rows arrive: 3 booked, 1 not chosen.\n"+
		"  row 2 is 1 seat (stalls) in order 70 for TORC:70, at seminar/TORM040331\n")
	wantText(t, stderr, "--only 'Status=Paid' --column 'Ticket Type=category'")

	b.expect(cli.ExitDone, line+" --only Status=Paid --column D=category --column C=ignore", guests, "Imported: 3 booked, 1 not chosen.\n")
	b.expect(cli.ExitDone, "export bookings", "",
		partyHeader+"TORC:70,TORM040331,seminar,2,stalls,70\nTORC:70,TORM040331,seminar,1,student,70\n")
}

func TestExportNamesWhatWillNotComeBack(t *testing.T) {
	t.Parallel()

	b := newSale(t)
	b.run(cli.ExitDone, "import -", partyHeader+"TORC0001,TORA040331,seminar,3,,\nMTLC0001,TORA040331,seminar,1,,\n"+
		"TORC0002,TORE040331,seminar,1,,\n")
	if _, stderr := b.run(cli.ExitDone, "export bookings", ""); stderr != "" {
		t.Errorf("an export that comes back whole warns: %s", stderr)
	}

	b.run(cli.ExitDone, "import -", "event,seatsPerCustomer,categories\nseminar/TORA040331,2,\nseminar/TORE040331,,box=1\n")
	b.run(cli.ExitDone, "settings --monthly-limit 0", "")

	for _, format := range []string{"csv", "ndjson"} {
		_, stderr := b.run(cli.ExitDone, "export bookings --format "+format, "")
		wantText(t, stderr, "first that of TORC0002 for seminar/TORE040331. They have no category")
		wantText(t, stderr, "first that of TORC0001 for seminar/TORA040331. They have more seats")
		wantText(t, stderr, "first that of MTLC0001 for seminar/TORA040331. They are beyond the monthly limit")
	}
}
