package main

import (
	"encoding/json/v2"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"dems/cmd/internal/cli"
	"dems/internal/importing/importer"
	"dems/test/testscale"
)

func TestDryRunSaysWhatTheRunDoesInBulk(t *testing.T) {
	t.Parallel()

	for seed := range uint64(testscale.Of(1, 20)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			b, random := newRealBoxOffice(t), rand.New(rand.NewPCG(seed, 0))
			b.run(cli.ExitDone, "plan put TOR:plain -", "row,places\nA,1-3|4\nB,1-2")
			b.run(cli.ExitDone, "plan put TOR:priced -", "row,places,category\nA,1-3|4,a\nB,1-2,b")
			b.run(cli.ExitDone, "plan put TOR:small -", "row,places,category\nA,2-3,a")

			for round := range 10 {
				tables := randomTables{random: random, round: round, isSeated: round%3 != 0}
				for range 2 {
					b.compareDryRun(tables.events("TOR"))
					b.as("MTLM0001").compareDryRun(tables.events("MTL"))
					for range 2 {
						b.attempt("hold "+tables.anyEvent()+" --customer "+tables.anyCustomer()+
							tables.draw("", " --seats 2", " --seats 2 --category a"), "")
					}
					b.as(tables.draw("TORM0001", "TORM0001", "MTLM0001", "TORS:shop")).compareDryRun(tables.bookings())
				}
			}
		})
	}
}

// attempt runs a command line that may end with any status.
func (b *boxOffice) attempt(line, stdin string) (status int, stdout, stderr string) {
	var out, complaints strings.Builder
	status = run(b.t.Context(), strings.Fields(line), strings.NewReader(stdin), &out, &complaints, b.getenv)
	return status, out.String(), complaints.String()
}

// compareDryRun imports a table, and compares status, counts and refusals with those of a dry run before it.
func (b *boxOffice) compareDryRun(table string) {
	outcomeOf := func(line string) string {
		var report struct {
			importer.Counts
			Rows []struct {
				Row  int    `json:"row"`
				Code string `json:"code"`
			} `json:"rows"`
		}
		status, stdout, stderr := b.attempt(line, table)
		if err := json.Unmarshal([]byte(stdout), &report); err != nil {
			b.t.Fatalf("%v in %s%s", err, stdout, stderr)
		}

		outcome := fmt.Sprintf("status %d, %+v", status, report.Counts)
		for _, row := range report.Rows {
			if row.Code != "" {
				outcome += fmt.Sprint(row)
			}
		}
		return outcome
	}

	dry, done := outcomeOf("import - -o json --dry-run"), outcomeOf("import - -o json")
	b.t.Log(table, done)
	if dry != done {
		b.t.Fatalf("the dry run has %s", dry)
	}
}

// randomTables writes tables about the events and customers of one round.
type randomTables struct {
	random   *rand.Rand
	round    int
	isSeated bool
}

var randomEventIDs = []string{"TOR:a", "TOR:b", "TOR:c", "TOR:d", "MTL:e"}

func (r randomTables) draw(values ...string) string { return values[r.random.IntN(len(values))] }

func (r randomTables) seated(values ...string) string {
	if !r.isSeated {
		return ""
	}
	return r.draw(values...)
}

func (r randomTables) anyEvent() string {
	return fmt.Sprint("seminar/", r.draw(randomEventIDs...), r.round)
}

func (r randomTables) anyCustomer() string {
	return fmt.Sprint(r.draw("TOR", "OTW", "OTW"), "C:", r.draw("a", "b", r.seated("c", "d", "e")), r.round)
}

func (r randomTables) events(city string) string {
	table := "event,date,capacity,seatsPerCustomer,categories,plan,blocked,paid,opens,closes\n"
	for _, id := range randomEventIDs {
		plan, capacity := r.seated("TOR:plain", "TOR:plain", "TOR:priced", "TOR:priced", "", "TOR:small"), r.draw("9", "4", "2")
		if plan != "" {
			capacity = r.draw("", capacity)
		}
		if strings.HasPrefix(id, city) {
			table += fmt.Sprintf("seminar/%s%d,2031-03-04,%s,%s,%s,%s,%s,%s,%s\n", id, r.round, capacity, r.draw("4", "4", "2", "1"),
				r.draw("", "", "", `"a=3,b=2"`, "a=1"), plan, r.seated("", "", "/A/2", "/B/1-2"), r.draw("yes", "no"),
				r.draw(",", ",", "2098-01-01 9:00,2099-01-01 9:00", "2001-01-01 9:00,2002-01-01 9:00", "2001-01-01 9:00,2099-01-01 9:00"))
		}
	}
	return table
}

func (r randomTables) bookings() string {
	table := "customer,event,seats,category,orderID,place\n"
	for range 1 + r.random.IntN(24) {
		seats, places := r.draw("", "1", "2", "3"), r.seated("", "", "", "/A/1", "/A/2", "/A/2-3", "/B/1")
		if places != "" {
			seats = r.draw("", "", "", seats)
		}
		table += strings.Join([]string{
			r.anyCustomer(), r.anyEvent(), seats, r.draw("", "", "", "a", "b"), r.draw("", "", "x", "y"), places,
		}, ",") + "\n"
	}
	return table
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
	wantText(t, stderr, "demsctl import - --column 'Order #=guestNumber' --set 'event=TYPE/ID' --only 'Status=Paid'")

	_, stderr = b.run(cli.ExitUsage, "import -", "Order #,Event ID,Email\n70,4711,a@example.org\n")
	wantText(t, stderr, "demsctl import - --set 'event=TYPE/ID'\n")

	_, stderr = b.run(cli.ExitUsage, line, guests)
	wantText(t, stderr, `the column has "Paid" (3), "Paid - refunded" (1)`)
	wantText(t, stderr, "In a dry run with these flags, 3 of 4 rows would be imported: 3 booked, 1 not chosen.\n"+
		"  row 2 is 1 seat (stalls) in order 70 for TORC:guest-")
	wantText(t, stderr, "--only 'Status=Paid' --column 'Ticket Type=category'")

	b.expect(cli.ExitDone, line+" --only Status=Paid --column D=category --column C=ignore", guests, "Imported: 3 booked, 1 not chosen.\n")
	b.says(cli.ExitDone, "export bookings", "", ",TORM040331,seminar,2,stalls,70\n", ",TORM040331,seminar,1,student,70\n")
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
		wantText(t, stderr, "starting with that of TORC0002 for seminar/TORE040331. They have no category")
		wantText(t, stderr, "starting with that of TORC0001 for seminar/TORA040331. They have more seats")
		wantText(t, stderr, "starting with that of MTLC0001 for seminar/TORA040331. They exceed the monthly limit")
	}
}

func TestDryRunPromisesNoSeatThatItCannotSee(t *testing.T) {
	t.Parallel()

	const unknown = "The outcome is unknown"
	b := newRealBoxOffice(t)
	b.run(cli.ExitDone, "import - --type seminar", "event,seats,seatsPerCustomer,paid,opens\n"+
		"TORM040331,2,2,,\nTORA040331,2,,yes,\nTORE040331,2,,,2099-01-01 9:00\n")
	dryRun := func(status int, user, rows, want string) {
		t.Helper()
		stdout, _ := b.as(user).run(status, "import - --type seminar --dry-run", "customer,event,seats\n"+rows)
		wantText(t, stdout, want)
	}

	dryRun(cli.ExitRefused, "TORS:shop", "TORC0001,TORE040331,1", "sales_closed")
	dryRun(cli.ExitDone, "TORM0001", "TORC0001,TORE040331,1", "It would be: 1 booked")
	dryRun(cli.ExitDone, "TORC0001", "TORC0001,TORA040331,1", unknown)

	// The first row frees a held seat, which goes to the waiting list and not to the second row.
	b.run(cli.ExitDone, "hold seminar/TORM040331 --customer TORC0001 --seats 2", "")
	b.run(cli.ExitDone, "waitlist join seminar/TORM040331 --customer TORC0002", "")
	for _, user := range []string{"TORM0001", "MTLM0001"} {
		dryRun(cli.ExitDone, user, "TORC0001,TORM040331,1\nTORC0003,TORM040331,1", unknown)
	}
}

func TestImportNamesCategoriesWithoutPlaces(t *testing.T) {
	t.Parallel()

	const header = "event,categories,plan\n"
	b := newRealBoxOffice(t)
	b.run(cli.ExitDone, "plan put TOR:main -", "row,places,category\nA,1-4,stalls")
	b.run(cli.ExitDone, "plan put TOR:former -", "row,places,category\nA,1-4,circle")

	for _, e := range [][2]string{
		{"student=2,TOR:former", "TOR:former has no numbered seats for student, so"},
		{",TOR:main", "TOR:main has no numbered seats for student, so"},
		{`"stalls=4,press=1",`, "TOR:main has no numbered seats for press, so"},
	} {
		for _, line := range []string{"import - --dry-run", "import -"} {
			_, stderr := b.run(cli.ExitDone, line, header+"seminar/TORM040331,"+e[0])
			wantText(t, stderr, e[1])
		}
	}
	if _, stderr := b.run(cli.ExitDone, "import -", header+"seminar/TORA040331,stalls=4,TOR:main"); strings.Contains(stderr, "no numbered seats") {
		t.Errorf("all categories have places, but import says %s", stderr)
	}
}

func TestBookingBelowAnOrderComesBack(t *testing.T) {
	t.Parallel()

	b := newSale(t)
	b.run(cli.ExitDone, "book seminar/TORA040331 --customer TORC0001", "")
	b.run(cli.ExitDone, "order put x --customer TORC0001 seminar/TORA040331", "")
	b.run(cli.ExitDone, "ticket replace 1", "")

	for _, format := range []string{"csv", "ndjson"} {
		exported, warnings := b.run(cli.ExitDone, "export bookings --format "+format, "")
		if warnings != "" {
			t.Errorf("the export warns: %s", warnings)
		}
		newSale(t).expect(cli.ExitDone, "import -", exported, "Imported: 2 booked.\n")
	}

	// The two orders wait for each other, and the booking waits for both.
	const crossed = "customer,event,orderID,category\nann,TORM040331,x,stalls\nbob,TORM040331,x,stalls\n" +
		"bob,TORA040331,x,\nann,TORA040331,x,\nann,TORA040331,,\n"
	newSale(t).expect(cli.ExitDone, "import - --type seminar", crossed, "Imported: 5 booked.\n")
}
