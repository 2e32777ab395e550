package main

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"dems/cmd/internal/cli"
	"dems/test/testcluster"
)

const (
	saleEvents = "Event,Seats,Seats per customer,Categories,Paid\n" +
		"seminar/TORM040331,20,6,\"Stalls=10, student=2\",x\nseminar/TORA040331,20,4,,no\nseminar/TORE040331,1,,,\n"
	partyHeader = "customerID,eventID,eventType,seats,category,orderID\n"

	// In the afternoon, a booking comes before the order whose first row is earlier.
	saleBookings = partyHeader +
		"TORC0001,TORM040331,seminar,2,stalls,None\nTORC0001,TORM040331,seminar,1,student,None\n" +
		"TORC0002,TORM040331,seminar,3,stalls,\n" +
		"TORC0003,TORA040331,seminar,4,,\nTORC0001,TORA040331,seminar,1,,\nTORC0001,TORA040331,seminar,2,,None\n" +
		"TORC0002,TORE040331,seminar,1,,1.0\n"
)

func newSale(t *testing.T) *boxOffice {
	b := newRealBoxOffice(t)
	b.expect(cli.ExitDone, "import -", saleEvents, "Imported: 3 created.\n")
	return b
}

func TestOrdersSurviveExportAndImport(t *testing.T) {
	t.Parallel()

	b := newSale(t)
	b.expect(cli.ExitDone, "import -", saleBookings, "Imported: 7 booked.\n")
	b.expect(cli.ExitDone, "import -", saleBookings, "Imported: 7 unchanged.\n")
	b.as("MTLM0001").expect(cli.ExitDone, "import -", saleBookings, "Imported: 7 unchanged.\n")
	b.expect(cli.ExitDone, "import -", saleEvents, "Imported: 3 unchanged.\n")
	b.expect(cli.ExitDone, "export bookings", "", saleBookings)
	b.expect(cli.ExitDone, "export bookings seminar/TORM040331", "", saleBookings[:strings.Index(saleBookings, "TORC0003")])

	events, _ := b.run(cli.ExitDone, "export events", "")
	row := "TORM040331,seminar,20,,,,,,,,,2031-03-04,,6,\"stalls=10,student=2\",true\n"
	wantText(t, events, ",date,endDate,seatsPerCustomer,categories,paid\n"+row)
	if one, warnings := b.run(cli.ExitDone, "export events seminar/TORM040331", ""); !strings.HasSuffix(one, row) || warnings != "" {
		t.Errorf("one event is\n%s%s", one, warnings)
	}

	for _, format := range []string{"csv", "xlsx", "ndjson"} {
		other := newRealBoxOffice(t)
		for _, kind := range []string{"events", "bookings"} {
			exported, _ := b.run(cli.ExitDone, "export "+kind+" --format "+format, "")
			other.run(cli.ExitDone, "import -", exported)
		}

		other.expect(cli.ExitDone, "export events", "", events)
		other.expect(cli.ExitDone, "export bookings", "", saleBookings)
	}

	b.expect(cli.ExitDone, "import -", "event,paid\nseminar/TORM040331,FALSE", "Imported: 1 updated.\n")
}

func TestOrderIsImportedWholeOrNotAtAll(t *testing.T) {
	t.Parallel()

	b := newSale(t)
	const first, other = "7,TORM040331,seminar,2,stalls,a\n", "8,TORE040331,seminar,1,,a\n"

	stdout, _ := b.run(cli.ExitRefused, "import -", partyHeader+first+other+"7,TORM040331,seminar,3,student,a\n")
	wantText(t, stdout, "row 2: refused seminar/TORM040331 for TORC:7: event_full: ")
	wantText(t, stdout, "Nothing of order a is imported, because of row 4.")
	wantText(t, stdout, "Imported: 1 booked, 2 refused.\n")

	stdout, _ = b.run(cli.ExitRefused, "import - --skip-invalid", partyHeader+first+other+"7,TORA040331,seminar,some,,a\n")
	wantText(t, stdout, "Imported: 1 unchanged, 2 invalid and skipped.\n")

	stdout, _ = b.run(cli.ExitRefused, "import - --skip-invalid", partyHeader+first+"7?,TORA040331,seminar,1,,a\n")
	wantText(t, stdout, "Imported: 2 invalid and skipped.\n")

	const item = `{"op":"bookEvent","customerID":"TORC:7","orderID":"a","eventID":"TORA040331","eventType":`
	stdout, _ = b.run(cli.ExitRefused, "import - --skip-invalid", item+`"seminar"}`+"\n"+item+`"opera"}`)
	wantText(t, stdout, "Imported: 2 invalid and skipped.\n")

	stdout, _ = b.run(cli.ExitRefused, "import -", partyHeader+strings.Repeat(first, 51))
	wantText(t, stdout, "These rows add up to 102 seats")
	b.expect(cli.ExitDone, "export bookings", "", partyHeader+"TORC:8,TORE040331,seminar,1,,a\n")
}

func TestImportChangesNoSeatsThatACustomerHas(t *testing.T) {
	t.Parallel()

	b := newSale(t)
	b.run(cli.ExitDone, "import -", saleBookings)

	for row, want := range map[string]string{
		"TORC0003,TORA040331,seminar,3,,":            "TORC0003 has 4 seats, either already or from an earlier row, but this row specifies 3 seats.",
		"TORC0002,TORM040331,seminar,3,student,":     "TORC0002 has 3 seats (stalls), ",
		"TORC0001,TORA040331,seminar,1,,None":        "TORC0001 has 2 seats in order None for seminar/TORA040331, but the rows specify 1.",
		"TORC0001,TORM040331,seminar,2,stalls,None":  "has 1 seat (student) in order None for seminar/TORM040331, but the rows specify none.",
		"TORC0009,TORA040331,seminar,5,,":            "too_many_seats: ",
		"TORC0009,TORA040331,seminar,1,gallery,next": "unknown_category: ",
	} {
		for _, user := range []string{"TORM0001", "MTLM0001"} {
			stdout, _ := b.as(user).run(cli.ExitRefused, "import -", partyHeader+row)
			wantText(t, stdout, want)
		}
	}
	b.expect(cli.ExitDone, "import -", "customer,event\nTORC0003,seminar/TORA040331", "Imported: 1 unchanged.\n")

	// Each city exports its own part of an order.
	montreal := b.as("MTLM0001")
	montreal.run(cli.ExitDone, "import -", "event,seats\nseminar/MTLM040331,5")
	montreal.expect(cli.ExitDone, "import -", partyHeader+"TORC0001,MTLM040331,seminar,1,,None", "Imported: 1 booked.\n")
	b.expect(cli.ExitDone, "export bookings", "", saleBookings)
}

func TestGuestListAddsUp(t *testing.T) {
	t.Parallel()

	const list = "Ticket,Customer,Event,Order ID,Checked in\n11,ann,TORA040331,,\n12,bob,TORA040331,#7,\n" +
		"13,ann,TORA040331,,yes\n14,bob,TORA040331,#7,\n15,ann,TORA040331,,\n15,ann,TORA040331,,\n"

	b := newSale(t)
	stdout, _ := b.run(cli.ExitDone, "import - --type seminar --dry-run", list)
	wantText(t, stdout, "row 3: would book seminar/TORA040331 for TORC:bob (Tuesday, 4 March 2031, afternoon): 1 seat in order 7\n")

	b.expect(cli.ExitDone, "import - --type seminar", list, "Imported: 6 booked.\n")
	b.expect(cli.ExitDone, "import - --type seminar", list, "Imported: 6 unchanged.\n")
	b.expect(cli.ExitDone, "export bookings", "", partyHeader+"TORC:ann,TORA040331,seminar,3,,\nTORC:bob,TORA040331,seminar,2,,7\n")
}

func TestImportRebuildsTheOrdersOfTheClustersExport(t *testing.T) {
	t.Parallel()

	url := testcluster.Start(t, testcluster.Config{Nodes: 1}).FrontEnd().URL
	b := boxOfficeAt(t, url)
	b.run(cli.ExitDone, "import -", saleEvents)
	b.run(cli.ExitDone, "import -", saleBookings)
	b.run(cli.ExitDone, "import -", `{"op":"putOrder","customerID":"TORC0005","orderID":"cart","holdSeconds":600,"items":[`+
		`{"eventType":"seminar","eventID":"TORA040331","seats":2},{"eventType":"seminar","eventID":"TORM040331","category":"stalls"}]}`+
		"\n"+`{"op":"joinWaitlist","customerID":"TORC0006","eventType":"seminar","eventID":"TORE040331"}`)

	response, err := http.Get(url + "/v1/export")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	lines, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}

	const expired = `{"kind":"hold","op":"holdSeat","customerID":"TORC0007","eventType":"seminar","eventID":"TORA040331",` +
		`"expires":"2020-01-01T00:00:00Z"}`
	other := newRealBoxOffice(t)
	other.expect(cli.ExitDone, "import -", string(lines)+expired, "Imported: 3 created, 7 booked, 3 done, 1 cancelled and skipped.\n")
	other.expect(cli.ExitDone, "export bookings", "", saleBookings)

	// Rows confirm a held order only if they have all of it.
	const part, rest = partyHeader + "TORC0005,TORA040331,seminar,2,,cart\n", "TORC0005,TORM040331,seminar,1,stalls,cart\n"
	stdout, _ := other.run(cli.ExitRefused, "import -", part)
	wantText(t, stdout, "already_held: TORC0005 holds 1 seat (stalls) in order cart")
	other.expect(cli.ExitDone, "import -", part+rest, "Imported: 2 booked.\n")
}

func TestImportWithoutCategorySuggestsSet(t *testing.T) {
	t.Parallel()

	const list, advice = "customer,event\nTORC0009,seminar/TORM040331", "pass --set category=NAME."
	b := newSale(t)
	for _, command := range []string{"import - --dry-run", "import -"} {
		stdout, _ := b.run(cli.ExitRefused, command, list)
		wantText(t, stdout, advice)
	}
	if stdout, _ := b.run(cli.ExitRefused, "import - --set category=gallery", list); strings.Contains(stdout, advice) {
		t.Errorf("the flag is suggested although it was passed: %s", stdout)
	}
	b.expect(cli.ExitDone, "import - --set category=stalls", list, "Imported: 1 booked.\n")
}
