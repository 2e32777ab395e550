package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/xuri/excelize/v2"

	"dems/cmd/internal/cli"
)

const (
	pan         = "seminar/TORE040331"
	panCategory = "5082ad2a"
)

// newPan returns a cluster with the event pan, which has ticket types, and a hall whose category has a label.
func newPan(t *testing.T) *boxOffice {
	b := newRealBoxOffice(t)
	b.run(cli.ExitDone, "plan put TOR:pan -", `{"rows":[{"row":"C","category":"`+panCategory+`","places":"1-9"}],"drawing":{`+
		`"positions":[[1,0],[2,0],[3,0],[4,0],[5,0],[6,0],[7,0],[8,0],[9,0]],"categories":{"`+panCategory+`":{"label":"Stalls"}}}}`)
	b.run(cli.ExitDone, "event add "+pan+` --plan TOR:pan --seats-per-customer 9 --ticket-types '["Adult","Child","=1+1","<b>","Élève, 65+","None"]'`, "")
	return b
}

func (b *boxOffice) says(status int, line, stdin string, want ...string) string {
	b.t.Helper()
	stdout, stderr := b.run(status, line, stdin)
	for _, text := range want {
		wantText(b.t, stdout+stderr, text)
	}
	return stdout + stderr
}

func TestAChildsTicketFromTheOrderToTheDoor(t *testing.T) {
	t.Parallel()

	const put = "order put a --customer TORC0001 " + pan + "/" + panCategory
	b := newPan(t)
	b.says(cli.ExitRefused, put+"=2 --ticket-types Adult,Dog", "", "unknown_ticket_type", `Choose from ["Adult","Child",`)
	b.says(cli.ExitUsage, put+"=3 --ticket-types Adult,Child", "", "2 types for 3 seats")
	b.says(cli.ExitDone, put+"=3 --ticket-types Adult,Adult,Child --hold-seconds 60", "", "3 seats in Stalls", "types Adult, Adult, Child")
	b.says(cli.ExitDone, "event bookings --held "+pan, "", "Child, Stalls, seat /C/3")

	booked := b.says(cli.ExitDone, put+"=3", "")
	code := regexp.MustCompile(`ticket 3  (\w{26})  Child, Stalls, seat /C/3`).FindStringSubmatch(booked)
	if code == nil {
		t.Fatalf("the child has no ticket in\n%s", booked)
	}
	b.says(cli.ExitDone, "order put --help", "", "list the types that you want to keep: --ticket-types Adult,Child")
	b.says(cli.ExitDone, put+"=2 --ticket-types Adult,Child", "", code[0])

	door := b.as("TORD:gate")
	door.says(cli.ExitDone, "check-in "+pan, code[1], "ADMIT    [Child] ticket 3 of "+pan+" for TORC0001, Stalls, seat /C/3")
	door.says(cli.ExitDone, "check-in "+pan+" --out "+code[1], "", "Checked out: [Child] ticket 3", "Stalls")

	for _, line := range []string{"schedule --customer TORC0001", "booking --customer TORC0001 " + pan, "event bookings " + pan} {
		if text := b.says(cli.ExitDone, line, "", "Child, Stalls"); strings.Contains(text, panCategory) {
			t.Errorf("%s shows the ID of a category:\n%s", line, text)
		}
	}
	b.says(cli.ExitDone, "event show "+pan, "", "in "+panCategory+" (Stalls):", `"Élève, 65+"`)
	if text := b.says(cli.ExitDone, "event list", ""); !regexp.MustCompile(panCategory + ` \(Stalls\) +9 `).MatchString(text) {
		t.Errorf("the list lacks the label or the seats:\n%s", text)
	}
	b.says(cli.ExitDone, "ticket show 3 -o json", "", `"category":"`+panCategory+`"`, `"ticketType":"Child"`)
	changes := b.says(cli.ExitDone, "changes", "", "(types Adult, Child)", "checkedIn, 1 seat in Stalls, seat /C/3, order a, type Child")
	if strings.Contains(changes, panCategory) {
		t.Errorf("the changes show the ID of a category:\n%s", changes)
	}
	b.says(cli.ExitDone, "log TOR -o json", "", `"ticketTypes":["Adult","Child"]`, `"ticketType":"Child"`)
}

func TestPrintedTicketsKeepTheirTypes(t *testing.T) {
	t.Parallel()

	b := newBoxOffice(t)
	b.run(cli.ExitDone, "event add "+pan+" --capacity 99 --seats-per-customer 99 --ticket-types A,C,S", "")
	ticket := regexp.MustCompile(`ticket (\d+) +\w{26} +(\w)`)

	for i, c := range []struct{ booked, used, asked, want string }{ // tickets are counted from 0 within each order
		{booked: "C,A,A", asked: "A,C", want: "0C 1A"},
		{booked: "C,A", asked: "A,C", want: "0C 1A"},
		{booked: "A,C,A", used: "2", asked: "A,C", want: "1C 2A"},
		{booked: "C,A,A", asked: "A,S", want: "0S 1A"},
		{booked: "A", asked: "C,A", want: "0A 1C"},
		{booked: "A,C,S", asked: "C,S,S", want: "0C 1S 2S"},
	} {
		put := func(types string) [][]string {
			line := fmt.Sprintf("order put o --customer TORC:%d %s=%d --ticket-types %s", i, pan, len(types)/2+1, types)
			return ticket.FindAllStringSubmatch(b.says(cli.ExitDone, line, ""), -1)
		}
		before := put(c.booked)
		if used, err := strconv.Atoi(c.used); err == nil {
			b.run(cli.ExitDone, "check-in "+pan+" --ticket "+before[used][1], "")
		}

		var got []string
		first, _ := strconv.Atoi(before[0][1])
		for _, match := range put(c.asked) {
			number, _ := strconv.Atoi(match[1])
			got = append(got, fmt.Sprint(number-first, match[2]))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v gives %s", c, got)
		}
	}
}

func TestTicketsKeepTheirTypesIfTheEventTypeIsAPlural(t *testing.T) {
	t.Parallel()

	b := newBoxOffice(t)
	b.run(cli.ExitDone, "type add play", "")
	b.run(cli.ExitDone, "event add play/TORE040331 --capacity 9 --seats-per-customer 9 --ticket-types A,C", "")

	customer := b.as("TORC:1")
	for _, types := range []string{"C,A", "A,C"} {
		customer.run(cli.ExitDone, "order put o plays/TORE040331=2 --ticket-types "+types, "")
		b.says(cli.ExitDone, "ticket show 1 -o json", "", `"ticketType":"C"`)
	}
}

func TestOneTicketChangesItsTypeAndTheTotalsFollow(t *testing.T) {
	t.Parallel()

	b := newPan(t)
	booked := b.says(cli.ExitDone, "order put a --customer TORC:1 "+pan+"/"+panCategory+"@/C/1,/C/5,/C/9 --ticket-types Adult,Child,Child", "")
	b.run(cli.ExitDone, "book --customer TORC:2 "+pan+" --category "+panCategory, "")
	b.run(cli.ExitDone, "check-in "+pan+" --ticket 2", "")

	b.says(cli.ExitDone, "ticket set-type 2 Adult", "", "Retyped: [Adult] ticket 2")
	b.says(cli.ExitDone, "ticket show 2", "", "[Adult] ticket 2", "seat /C/5", codePattern.FindAllString(booked, -1)[1])
	b.says(cli.ExitRefused, "ticket set-type 2 Dog", "", "unknown_ticket_type")
	b.says(cli.ExitDone, "ticket set-type 4 Child", "", "Retyped: [Child] ticket 4") // it is in no order
	b.says(cli.ExitDone, `ticket set-type 4 ""`, "", "Retyped: ticket 4")

	b.expect(cli.ExitDone, "event totals "+pan, "", `TICKET TYPE  CATEGORY  BOOKED  CHECKED IN
(none)       Stalls    1       0
Adult        Stalls    2       1
Child        Stalls    1       0
Total                  4       1
`)
	b.says(cli.ExitDone, "event totals -o json "+pan, "", `{"booked":4,"checkedIn":1,"totals":[`, `"ticketType":"Adult","booked":2,"checkedIn":1}`)
}

func TestTypesAtLevel10AndAfterTheRaise(t *testing.T) {
	t.Parallel()

	const join = "waitlist join " + pan + " --customer TORC:3 --seats 2 --ticket-types Adult,Child"
	b := newBoxOffice(t)
	b.run(cli.ExitDone, "event add "+pan+" --capacity 3 --seats-per-customer 2 --ticket-types Adult,Child", "")
	b.run(cli.ExitDone, "order put a --customer TORC:1 "+pan+"=2 --ticket-types Adult,Adult", "")
	b.run(cli.ExitDone, "book --customer TORC:2 "+pan, "")

	b.says(cli.ExitDone, "ticket set-type 2 Child", "", "changed only the type of ticket 2")
	b.says(cli.ExitRefused, "ticket set-type 3 Child", "", "upgrade_required")
	b.says(cli.ExitRefused, join, "", "upgrade_required")

	b.run(cli.ExitDone, "cluster upgrade --yes", "")
	b.says(cli.ExitRefused, "order put a --customer TORC:1 "+pan+"=1", "", "ambiguous_tickets")
	b.says(cli.ExitRefused, "order put a --customer TORC:1 "+pan+"=1 --ticket-types '[null]'", "", "ambiguous_tickets")
	b.says(cli.ExitDone, "ticket set-type 3 Child", "", "[Child] ticket 3")
	b.says(cli.ExitDone, join, "", "types Adult, Child")
	waiting := b.wholeExport()

	b.run(cli.ExitDone, "order cancel a --customer TORC:1", "")
	b.says(cli.ExitDone, "ticket show 5", "", "[Child] ticket 5")
	b.says(cli.ExitDone, "changes --customer TORC:3", "", "types Adult, Child")

	// An import can book seats with types only in an order. It recognises those that have their types without one.
	for _, format := range []string{"csv", "ndjson"} {
		bookings, _ := b.run(cli.ExitDone, "export bookings --format "+format, "")
		b.says(cli.ExitDone, "import -", bookings, "Imported: 2 unchanged.")
	}
	restored := newBoxOffice(t)
	restored.run(cli.ExitDone, "cluster upgrade --yes", "")
	restored.run(cli.ExitDone, "import -", waiting)
	restored.says(cli.ExitDone, "booking --customer TORC:2 "+pan, "", "Child")
	restored.says(cli.ExitDone, "waitlist list "+pan, "", "types Adult, Child")
}

func TestSetTypeAdvisesNoFlagThatItLacks(t *testing.T) {
	t.Parallel()

	b := newBoxOffice(t)
	b.run(cli.ExitDone, "event add "+pan+" --capacity 9 --ticket-types Adult,Child", "")
	b.run(cli.ExitDone, "order put a --customer TORC:1 "+pan+" --ticket-types Child", "")

	target, err := url.Parse(b.variables["DEMS_ENDPOINTS"])
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(response *http.Response) error {
		if response.Request.Method == http.MethodPut {
			response.StatusCode = http.StatusInternalServerError
			response.Header = http.Header{"Content-Type": {"application/problem+json"}}
			response.Body.Close()
			response.Body = io.NopCloser(strings.NewReader(`{"status":500,"code":"internal"}`))
		}
		return nil
	}
	failing := httptest.NewServer(proxy)
	defer failing.Close()

	said := boxOfficeAt(t, failing.URL).says(cli.ExitIndeterminate, "ticket set-type 1 Adult", "", "safe to run the same command again")
	if strings.Contains(said, "--idempotency-key") {
		t.Errorf("the advice has a flag that the command lacks:\n%s", said)
	}
	b.says(cli.ExitDone, "ticket set-type 1 Adult", "", "Adult")
}

func TestChangesUseThePlanThatAnEventHadThen(t *testing.T) {
	t.Parallel()

	b := newBoxOffice(t)
	b.run(cli.ExitDone, "plan put TOR:pan -", `{"rows":[{"row":"C","category":"stalls","places":"1"}],"drawing":{`+
		`"positions":[[1,0]],"categories":{"yard":{"label":"Standing"}}}}`)
	b.run(cli.ExitDone, "event add "+pan+" --plan TOR:pan --categories yard=9", "")
	b.run(cli.ExitDone, "event remove "+pan+" --bookings cancel", "")
	b.run(cli.ExitDone, "event add "+pan+" --capacity 7 --categories yard=7", "")
	b.says(cli.ExitDone, "changes", "", "Standing=9", "yard=7")
}

func TestADoorAsksForLabelsOnce(t *testing.T) {
	t.Parallel()

	b := newRealBoxOffice(t)
	b.run(cli.ExitDone, "plan put TOR:pan -", `{"rows":[{"row":"C","category":"stalls","places":"1"}],"drawing":{`+
		`"positions":[[1,0]],"categories":{"yard":{"label":"Standing"}}}}`)
	b.run(cli.ExitDone, "event add "+pan+" --plan TOR:pan --seats-per-customer 9 --categories yard=9", "")
	codes := codePattern.FindAllString(b.says(cli.ExitDone, "order put a --customer TORC0001 "+pan+"/yard=4", ""), -1)
	b.as("TORD:gate").says(cli.ExitDone, "check-in "+pan, codes[0], "Standing")

	target, err := url.Parse(b.variables["DEMS_ENDPOINTS"])
	if err != nil {
		t.Fatal(err)
	}
	var asked atomic.Int32
	failing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/places") {
			asked.Add(1)
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusForbidden)
			io.WriteString(w, `{"status":403,"code":"forbidden_role"}`)
			return
		}
		httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
	}))
	defer failing.Close()

	text := boxOfficeAt(t, failing.URL).says(cli.ExitDone, "check-in "+pan, strings.Join(codes[1:], "\n"), "yard")
	if strings.Count(text, "ADMIT") != 3 || asked.Load() != 1 {
		t.Errorf("%d requests for labels, and\n%s", asked.Load(), text)
	}
}

// wholeExport returns the answer to GET /v1/export.
func (b *boxOffice) wholeExport() string {
	b.t.Helper()
	answer, err := http.Get(b.variables["DEMS_ENDPOINTS"] + "/v1/export")
	if err != nil {
		b.t.Fatal(err)
	}
	defer answer.Body.Close()

	whole, err := io.ReadAll(answer.Body)
	if err != nil {
		b.t.Fatal(err)
	}
	return string(whole)
}

func TestTypesAndFollowingCapacitiesComeBackInBulk(t *testing.T) {
	t.Parallel()

	const later = "seminar/TORM050331"
	source := newPan(t)
	for _, line := range []string{
		"event add " + later + " --capacity 10 --seats-per-customer 2 --ticket-types =1+1", "event add " + later + " --capacity auto",
		"order put a --customer TORC0001 " + pan + "/" + panCategory + "@/C/4,/C/2,/C/3 " + later + `=2 --ticket-types '["Élève, 65+",null,"<b>","=1+1","=1+1"]'`,
		"order put a --customer TORC0002 " + pan + "/" + panCategory + " --ticket-types None",
		"order put b --customer TORC0002 " + pan + "/" + panCategory + "=2 --ticket-types Child,Adult",
		"book --customer TORC0003 " + later,
	} {
		source.run(cli.ExitDone, line, "")
	}

	export := func(b *boxOffice, format string) []string {
		return []string{b.says(cli.ExitDone, "export events --format "+format, ""), b.says(cli.ExitDone, "export bookings --format "+format, "")}
	}
	plans, want := source.says(cli.ExitDone, "export plans --format ndjson", ""), export(source, "ndjson")
	wantText(t, want[0], `"capacity":null}`)
	source.says(cli.ExitDone, "export bookings "+later, "", `,a,,"'=1+1, =1+1"`)

	file := func(kind, format string) string {
		stdout, _ := source.run(cli.ExitDone, "export "+kind+" --format "+format, "")
		return stdout
	}
	for name, files := range map[string][]string{
		"csv": {plans, file("events", "csv"), file("bookings", "csv")}, "xlsx": {plans, file("events", "xlsx"), file("bookings", "xlsx")},
		"ndjson": want, "REST": {source.wholeExport()},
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
		if len(files) == 3 {
			target.expect(cli.ExitDone, "import -", files[1], "Imported: 2 unchanged.\n")
			target.expect(cli.ExitDone, "import -", files[2], "Imported: 5 unchanged.\n")
		}
	}

	source.says(cli.ExitDone, "-o json import - --dry-run", "event,ticket types\n"+later+",Adult\n", `"ticketTypes":["Adult"]`)
}

func TestGuestListsWithTypes(t *testing.T) {
	t.Parallel()

	const line = "import - --encoding windows-1252 --set event=" + pan
	const want = "TORC:ann,TORE040331,seminar,3,5082ad2a,TORE040331,\"/C/1,/C/2,/C/3\",\"[\"\"Adult\"\",\"\"Élève, 65+\"\",\"\"=1+1\"\"]\"\n"
	for name, list := range map[string]string{
		"as typed":     "Customer,Place,Ticket Type\nann,C/1, adult \nann,C/2,\"e\u0301le\u0300ve, 65+\"\nann,C/3,=1+1\n",
		"Windows-1252": "customer;place;TICKET_TYPE\r\nann;C/1;Adult\r\nann;C/2;\xc9l\xe8ve, 65+\r\nann;C/3;'=1+1\r\n",
		"one row":      "\ufeffcustomer\tplace\tticketTypes\nann\tC/1-3\t\"[\"\"Adult\"\",\"\"Élève, 65+\"\",\"\"=1+1\"\"]\"\n",
	} {
		b := newPan(t)
		b.as("MTLM0001").says(cli.ExitDone, line+" --dry-run", list, "(Stalls)", "in order TORE040331")
		b.run(cli.ExitDone, line, list)
		b.says(cli.ExitDone, line, list, " unchanged.")
		if got := b.says(cli.ExitDone, "export bookings", ""); !strings.HasSuffix(got, want) {
			t.Errorf("%s gives\n%s", name, got)
		}
	}

	const header = "customer,Order #,quantity,Ticket Type\n"
	const sale = line + " --set category=" + panCategory
	b := newPan(t)
	b.says(cli.ExitDone, "-o json "+sale+" --dry-run", header+"ann,1,2,Child\n", `"ticketTypes":["Child","Child"]`)
	b.says(cli.ExitDone, sale, header+"ann,1,2,Child\nann,1,1,N/A\nbob,2,,Adult; Child\ncy,,1,\n", "Imported: 4 booked.")
	b.says(cli.ExitDone, "export bookings", "", `"[""Child"",""Child"",null]"`, `"Adult, Child"`)
	for row, want := range map[string]string{
		"di,3,1,Dog":            `has no ticket type "Dog"; it lists ["Adult",`,
		"di,3,3,Adult;Child":    "2 ticket types for 3 seats",
		"bob,2,2,Adult":         "as Adult, Child in order 2 for " + pan + ", but the rows specify 2 as Adult, Adult",
		"cy,,1,Adult":           "TORC:cy already has 1 seat",
		"di,3,1,\"Dog, small\"": "unknown_ticket_type",
	} {
		b.says(cli.ExitRefused, sale+" --dry-run", header+row, want)
		b.says(cli.ExitRefused, sale, header+row, want)
	}

	// For an event without types, the column is another program's.
	b.run(cli.ExitDone, "event add seminar/TORM050331 --capacity 9", "")
	b.says(cli.ExitDone, "import - --set event=seminar/TORM050331", header+"di,3,1,Early Bird", `ignoring columns: "Ticket Type"`, "1 booked")
}

func TestGuestsWithTypesAndWithoutOrders(t *testing.T) {
	t.Parallel()

	const line, answers = "import - --set event=" + pan + " --set category=" + panCategory, "customer,Ticket Type,RSVP\n"
	b := newPan(t)
	for _, rows := range []string{"ann,Adult,yes\nann,Adult,no", "ann,Adult,yes\nann,,no", "ann,,yes\nann,Adult,no"} {
		b.says(cli.ExitUsage, line, answers+rows, "row 3 says that this guest is not coming")
	}
	b.says(cli.ExitUsage, line+" --dry-run", answers+"ann,Adult,yes\nann,Adult,yes", "row 3", "--duplicates")
	if text := b.says(cli.ExitDone, line+" --dry-run", answers+"ann,Adult,yes\nann,Child,yes"); strings.Contains(text, "earlier row") {
		t.Errorf("a family gets a warning:\n%s", text)
	}

	for _, list := range []string{"customer,ticket,Ticket Type\nann,7,Adult\nann,7,Child", "customer,place,Ticket Type\nann,C/1,\nann,C/1,Child"} {
		b.says(cli.ExitRefused, line, list, "row 2 and row 3 list the same ticket or seat with different ticket types")
	}

	const families = "customer,quantity,Ticket Type\nann,2,\nbob,1,Child\ncy,1,\nann,1,Child\nbob,1,\n"
	b.says(cli.ExitDone, line, families, "Imported: 5 booked.")
	b.says(cli.ExitDone, line, families, "Imported: 5 unchanged.")
	b.says(cli.ExitDone, "export bookings", "", `"[null,null,""Child""]"`, `"[""Child"",null]"`, "TORC:cy,TORE040331,seminar,1,"+panCategory+",,")
}

func TestAdviceLosesNoTypesAndNoGuests(t *testing.T) {
	t.Parallel()

	const line = "import - --set event=" + pan + " --set category=" + panCategory
	const ownRow = "give each type its own row"
	advisesIgnoring := regexp.MustCompile(`(?m)^  (advised|demsctl|--).*=ignore`) // an answer, a command or a needed flag
	b := newPan(t)
	for list, want := range map[string][]string{
		"Customer,Type,Quantity\n301,Child,1": {"companions, ticketType or ignore", "--column 'Type=ticketType'\n", "1 of 1 rows would be imported"},
		"Customer,Fare\n301,child\n302,Adult": {"--column 'Fare=ticketType'\n", "2 of 2 rows would be imported"},
		"Customer,Adults,Children\n302,2,1":   {ownRow, "row 2 is 3 seats"},
		"Customer,Adults,Children\n302,1,2":   {ownRow, "row 2 is 3 seats"},
		"Customer,Adults,Children\n302,0,2":   {ownRow, "row 2 is 2 seats"},
		"Customer,Children\n301,1\n302,1":     {ownRow, "row 2 is 2 seats"},
		"Customer,Child Tickets\n301,2":       {ownRow, "--column 'Child Tickets=quantity'\n"},
		"Customer,Adults,Students\n302,2,1":   {ownRow, "--column 'Students=companions'"},

		"Customer,Ticket Type\n,Adult\n1,Child\n2,Child\n3,Adult": {"--skip-invalid", "3 of 4 rows would be imported"},
		"Customer,orderID,Ticket Type\n,a,Adult\n1,a,Child":       {"0 of 2 rows would be imported", "row 3: these seats are booked together with those of row 2"},
	} {
		for _, user := range []string{"TORM0001", "MTLM0001"} {
			if text := b.as(user).says(cli.ExitUsage, line, list, want...); advisesIgnoring.MatchString(text) {
				t.Errorf("the advice for %q leaves out a column:\n%s", list, text)
			}
		}
	}
	b.says(cli.ExitUsage, line, "Customer,Type\n301,Member", "--column 'Type=ignore'\n")
}

func TestAWorkbookHasTicketTypesOnBothSheets(t *testing.T) {
	t.Parallel()

	book := excelize.NewFile()
	defer book.Close()
	_, err := book.NewSheet("Guests")
	err = errors.Join(err,
		book.SetSheetRow("Sheet1", "A1", &[]string{"event", "capacity", "Ticket Types"}),
		book.SetSheetRow("Sheet1", "A2", &[]string{pan, "9", "Adult, Child"}),
		book.SetSheetRow("Guests", "A1", &[]string{"event", "customer", "Ticket Types"}),
		book.SetSheetRow("Guests", "A2", &[]string{pan, "ann", "Child"}))
	var file strings.Builder
	if err := errors.Join(err, book.Write(&file)); err != nil {
		t.Fatal(err)
	}

	b := newRealBoxOffice(t)
	b.says(cli.ExitDone, "import -", file.String(), "1 created, 1 booked")
	b.says(cli.ExitDone, "event show "+pan, "", "Adult, Child")
	b.says(cli.ExitDone, "event bookings "+pan, "", "Child")
}

func TestLinesOfNDJSONWarnOfWhatEarlierOnesHaveMade(t *testing.T) {
	t.Parallel()

	const event = `{"op":"addEvent","eventType":"seminar","eventID":"TORE040331",`
	lines := `{"op":"putPlan","planID":"TOR:new","rows":[{"places":"1-20"}]}` + "\n" + event + `"capacity":12}` + "\n" + event + `"plan":"TOR:new"}`
	newRealBoxOffice(t).says(cli.ExitDone, "import -", lines, "capacity of 12 leaves 8 of 20 seats unsold")
	newBoxOfficeAtTheFloor(t).says(cli.ExitDone, "import -", lines, "the capacity of 12 is now calculated from the seating plan")
}

func TestToolsWarnOfWhatAHallDoesToACapacity(t *testing.T) {
	t.Parallel()

	b := newRealBoxOffice(t)
	b.run(cli.ExitDone, "plan put TOR:main -", "row,places,category\nA,1-20,stalls")

	members := strings.NewReplacer("--plan ", `,"plan":"`, "TOR:main", `TOR:main"`, "--capacity ", `,"capacity":`,
		"--categories ", `,"categories":{"`, "=9,", `":9,"`, "=5", `":5}`, "=10", `":10}`)

	for i, c := range []struct{ before, flags, columns, cells, want string }{
		{"--capacity 12", "--plan TOR:main", "plan", "TOR:main", "capacity of 12 leaves 8 of 20 seats unsold"},
		{"--plan TOR:main", "--capacity 12", "capacity", "12", "capacity of 12 leaves 8 of 20 seats unsold"},
		{"--capacity 9", "--plan TOR:main --capacity 12", "plan,capacity", "TOR:main,12", "leaves 8 of 20 seats unsold"},
		{"--plan TOR:main --capacity 20", "--categories yard=10", "categories", "yard=10", "leaves 10 of 30 seats unsold"},
		{"--capacity 9 --categories a=9", "--categories a=9,yard=5", "categories", `"a=9,yard=5"`, "leaves 5 of 14 seats unsold"},
		{"--capacity 9 --categories a=9,b=5", "--plan TOR:main", "plan", "TOR:main", "leaves 25 of 34 seats unsold"},
		{"--plan TOR:main", "--categories child=5", "categories", "child=5", "no numbered seats for child"},
		{"--capacity 30", "--plan TOR:main", "plan", "TOR:main", ""},
		{"--capacity 9", "--capacity 9 --categories a=9,b=5", "capacity,categories", `9,"a=9,b=5"`, ""},
	} {
		typed, imported := "seminar/TORM1"+string(rune('0'+i))+"0331", "seminar/TORA1"+string(rune('0'+i))+"0331"
		b.run(cli.ExitDone, "event add "+typed+" "+c.before, "")
		b.run(cli.ExitDone, "event add "+imported+" "+c.before, "")

		table := "event," + c.columns + "\n" + imported + "," + c.cells
		line := `{"op":"addEvent","eventType":"seminar","eventID":"` + strings.TrimPrefix(imported, "seminar/") + `"` + members.Replace(c.flags) + "}"
		for _, run := range [][2]string{
			{"event add " + typed + " " + c.flags}, {"import - --dry-run", line}, {"import - --dry-run", table}, {"import -", table},
		} {
			_, stderr := b.run(cli.ExitDone, run[0], run[1])
			stderr = strings.ReplaceAll(stderr, `"capacity" is read as capacity`, "") // a dry run lists the columns, which is no warning
			if text := strings.Join(strings.Fields(stderr), " "); !strings.Contains(text, c.want) || c.want == "" && strings.Contains(text, "capacity") {
				t.Errorf("after %s, %q says %q, want %q", c.before, run, text, c.want)
			}
		}
	}
}

func TestChangesTellOfAislesAndDroppedDrawings(t *testing.T) {
	t.Parallel()

	const rows = `{"rows":[{"row":"C","category":"` + panCategory + `","places":"1 | 2-`
	b := newPan(t)
	b.run(cli.ExitDone, "order put a --customer TORC0001 "+pan+"/"+panCategory+"@/C/1,/C/2", "")
	b.run(cli.ExitDone, "plan put TOR:aisle -", rows+`9"}]}`)
	b.run(cli.ExitDone, "event add "+pan+" --plan TOR:aisle", "")
	b.run(cli.ExitDone, "plan put TOR:pan -", rows+`8"}]}`)

	b.says(cli.ExitDone, "order show a --customer TORC0001", "", "not side by side", "revision: 3")
	b.says(cli.ExitDone, "changes --customer TORC0001", "", "TORC0001 now has 2 seats in "+panCategory+", seats /C/1,/C/2, not side by side")
	b.says(cli.ExitDone, "changes", "", "plan TOR:pan: updated, without a drawing")
}
