package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dems/cmd/demsctl/internal/sheets"
	"dems/cmd/internal/cli"
	"dems/internal/importing/importer"
	"dems/test/testcluster"
)

// boxOffice runs demsctl against one front end.
type boxOffice struct {
	t         *testing.T
	variables map[string]string
}

// newBoxOffice returns a fake cluster with the manager TORM2345.
func newBoxOffice(t *testing.T) *boxOffice { return boxOfficeAt(t, newFrontEnd(t).URL) }

func boxOfficeAt(t *testing.T, url string) *boxOffice {
	return &boxOffice{t, map[string]string{"DEMS_ENDPOINTS": url, "DEMS_LOG_DIR": "none", "DEMS_USER": "TORM2345"}}
}

// newRealBoxOffice returns a cluster of one real node.
func newRealBoxOffice(t *testing.T) *boxOffice {
	return boxOfficeAt(t, testcluster.Start(t, testcluster.Config{Nodes: 1}).FrontEnd().URL)
}

func (b *boxOffice) as(user string) *boxOffice {
	other := boxOfficeAt(b.t, b.variables["DEMS_ENDPOINTS"])
	other.variables["DEMS_USER"] = user
	return other
}

func (b *boxOffice) getenv(name string) string { return b.variables[name] }

// run returns standard output and standard error of a command line that must end with a status.
func (b *boxOffice) run(status int, line, stdin string) (stdout, stderr string) {
	b.t.Helper()

	var out, complaints strings.Builder
	got := run(b.t.Context(), splitWords(line), strings.NewReader(stdin), &out, &complaints, b.getenv)
	if got != status {
		b.t.Fatalf("%s: exit status %d, want %d\n%s%s", line, got, status, &out, &complaints)
	}
	return out.String(), complaints.String()
}

// expect is run with the whole standard output.
func (b *boxOffice) expect(status int, line, stdin, want string) {
	b.t.Helper()

	if got, _ := b.run(status, line, stdin); got != want {
		b.t.Errorf("%s: got\n%s\nwant\n%s", line, got, want)
	}
}

const eventHeader = "eventID,eventType,capacity,title,venue,description,startTime,endTime,opens,closes,offerSeconds\n"

func TestImportComparesWithThePresentState(t *testing.T) {
	b := newBoxOffice(t)
	const first = "date,time,seats,title,room,floor\n2031-03-04,7:00 PM,30,Jazz,Hall,5\n2031-03-05,9:00,,Yoga,,\n"
	const second = "event,seats,title,room\nTORE040331,40,,Cellar\nTORM050331,,Yoga,\n"

	b.expect(cli.ExitDone, "import - --type seminar --capacity 8 --ids auto --dry-run", first,
		`row 2: would create seminar/TORE040331 (Tuesday, 4 March 2031, evening): `+
			`capacity 30, title "Jazz", venue "Hall", startTime 19:00
row 3: would create seminar/TORM050331 (Wednesday, 5 March 2031, morning): capacity 8, title "Yoga", startTime 09:00
Dry run, nothing was sent. It would be: 2 created.
`)
	stdout, stderr := b.run(cli.ExitDone, "import - --type seminar --capacity 8 --ids auto", first)
	if stdout != "Imported: 2 created.\n" || !strings.HasPrefix(stderr, "demsctl: ignoring columns: \"floor\"\n") {
		t.Errorf("got %q and %q", stdout, stderr)
	}
	b.expect(cli.ExitDone, "import - --type seminar --capacity 99", first, "Imported: 2 unchanged.\n")

	b.expect(cli.ExitDone, "import - --type seminar --dry-run", second,
		`row 2: would update seminar/TORE040331 (Tuesday, 4 March 2031, evening): `+
			`capacity 30 -> 40, venue "Hall" -> "Cellar"
Dry run, nothing was sent. It would be: 1 updated, 1 unchanged.
`)
	b.expect(cli.ExitDone, "import - --type seminar", second, "Imported: 1 updated, 1 unchanged.\n")
	b.expect(cli.ExitDone, "export events seminar/TORE040331", "",
		eventHeader+"TORE040331,seminar,40,Jazz,Cellar,,19:00,,,,\n")
}

func TestImportSendsNothingOfAFileWithProblems(t *testing.T) {
	b := newBoxOffice(t)
	const good = "event,type,seats\nTORM040331,seminar,3\n"

	for input, want := range map[string]string{
		good + "TORM050331,seminar,lots\n": `row 3, column seats, value "lots": enter a whole number`,
		good + "TORM040331,Seminars,4\n":   `row 3, column event, value "TORM040331": row 2 is also for seminar/TORM040331`,
		good + "TORM050331,seminar,\n":     `row 3, column seats: the event is new and needs a capacity`,
		good + "VANM050331,seminar,1\n":    `row 3, column event, value "VANM050331": there is no city VAN`,

		"date,slot,type,seats\n03/04/2031,morning,seminar,3\n":       "--date-order",
		"date,slot,type,seats,city\n2031-03-04,m,seminar,3,Berlin\n": `row 2, column city, value "Berlin"`,

		`{"op":"addEvent","eventID":"TORM040331","eventType":"seminar","capacity":3}` + "\n\n{\"op\"": "line 3",
	} {
		_, stderr := b.run(cli.ExitUsage, "import -", input)
		wantText(t, stderr, want)
	}
	b.expect(cli.ExitDone, "export events", "", eventHeader)
}

func TestImportListsRefusedRowsAndDoesTheRest(t *testing.T) {
	b := newBoxOffice(t)
	const events = "date;slot;city;type;seats\n4 March 2031;morning;Montréal;seminar;5\n" +
		"4 March 2031;morning;;seminar;2\n"

	for _, line := range []string{"import - --dry-run", "import -"} {
		stdout, _ := b.run(cli.ExitRefused, line, events)
		wantText(t, stdout, "row 2: refused seminar/MTLM040331: forbidden_city: ")
		wantText(t, stdout, ": 1 created, 1 refused.\n")
	}

	const bookings = "customer,event\nTORC0003,TORM040331\nTORC0001,TORM040331\nTORC0002,TORM040331\n"
	stdout, stderr := b.run(cli.ExitRefused, "import - --type seminar -o json", bookings)

	var report struct {
		importer.Counts
		Complete bool
		Rows     []struct {
			Row              int
			CustomerID, Code string
		}
	}
	if err := json.Unmarshal([]byte(stdout), &report); err != nil {
		t.Fatalf("%v in %s", err, stdout)
	}
	if got := fmt.Sprint(report); got != "{{0 0 2 0 0 1 0 0 0 0 0} true [{4 TORC0002 event_full}]}" || stderr != "" {
		t.Errorf("got %s and %q", got, stderr)
	}

	_, stderr = b.as("TORC0001").run(cli.ExitRefused, "import -", events)
	wantText(t, stderr, "Only managers can import events.")
}

func TestImportOfBookingsCanBeRepeated(t *testing.T) {
	b := newBoxOffice(t)
	b.run(cli.ExitDone, "event add seminar/TORM040331 --capacity 5", "")
	b.as("MTLM0001").run(cli.ExitDone, "event add seminar/MTLM040331 --capacity 5", "")
	const bookings = "customer,event\nTORC0002,seminar/TORM040331\nTORC0001,seminar/TORM040331\n" +
		"TORC0001,seminar/MTLM040331\nTORC0002,seminar/TORM040331\n"

	b.expect(cli.ExitDone, "import -", bookings, "Imported: 3 booked, 1 unchanged.\n")
	b.expect(cli.ExitDone, "import -", bookings, "Imported: 4 unchanged.\n")

	b.as("TORC0002").run(cli.ExitDone, "cancel TORM040331", "")
	b.says(cli.ExitDone, "import - -o json", bookings, `"booked":0`, `"left":2`)
	b.expect(cli.ExitDone, "import - --rebook --dry-run", bookings,
		"row 2: would book seminar/TORM040331 for TORC0002 (Tuesday, 4 March 2031, morning)\n"+
			"Dry run, nothing was sent. It would be: 1 booked, 3 unchanged.\n")
	b.expect(cli.ExitDone, "import - --rebook", bookings, "Imported: 1 booked, 3 unchanged.\n")
	b.expect(cli.ExitDone, "export bookings", "",
		"customerID,eventID,eventType\nTORC0001,TORM040331,seminar\nTORC0002,TORM040331,seminar\n")
}

func TestImportOfLinesRepeatsOnlyUnderTheirKeys(t *testing.T) {
	b := newBoxOffice(t)
	const lines = `{"op":"addEvent","eventID":"TORM040331","eventType":"seminar","capacity":3,"key":"a"}
{"op":"bookEvent","customerID":"TORC0001","eventID":"TORM040331","eventType":"seminar"}
{"op":"getBookingSchedule","customerID":"TORC0001"}
`
	b.expect(cli.ExitDone, "import -", lines, "Imported: 1 created, 1 booked, 1 done.\n")

	stdout, _ := b.run(cli.ExitRefused, "import -", lines)
	wantText(t, stdout, "line 2: refused seminar/TORM040331 for TORC0001: already_booked: ")
	wantText(t, stdout, "Imported: 1 done, 1 unchanged, 1 refused.\n")
}

func TestDryRunForeseesRefusals(t *testing.T) {
	t.Parallel()

	const line = "import - --type seminar --capacity 3 --dry-run"
	b := newRealBoxOffice(t)

	stdout, _ := b.as("TORC0001").run(cli.ExitRefused, line, "customer,event\nTORC0001,TORA040331\nTORC0002,TORA040331\n")
	wantText(t, stdout, "row 3: refused seminar/TORA040331 for TORC0002: forbidden_customer: ")
	wantText(t, stdout, "unknown; it may be: 1 booked, 1 refused.\n")

	b = b.as("MTLM0001")
	b.run(cli.ExitDone, line, "event,title\nMTLM040331,Jazz\n")

	b.run(cli.ExitDone, "event add seminar/MTLM040331 --capacity 3 --opens 2031-02-01T00:00:00Z", "")
	stdout, _ = b.run(cli.ExitRefused, line, "event,closes\nMTLM040331,2031-01-01T00:00:00Z\n")
	wantText(t, stdout, "row 2: refused seminar/MTLM040331: malformed_request: opens must be earlier than closes")
}

// manyEvents returns a table with more events than import asks for one by one.
func manyEvents() string {
	table := "date,slot\n"
	for day := range 32 {
		table += fmt.Sprintf("%d-03-04,morning\n%[1]d-03-04,evening\n", 2031+day)
	}
	return table
}

func TestImportOfManyEventsComparesThemAll(t *testing.T) {
	t.Parallel()

	b := newRealBoxOffice(t)
	b.expect(cli.ExitDone, "import - --type seminar --capacity 3", manyEvents(), "Imported: 64 created.\n")
	b.run(cli.ExitDone, "event add seminar/TORE040340 --capacity 4", "")
	b.expect(cli.ExitDone, "import - --type seminar --capacity 3", manyEvents(), "Imported: 1 updated, 63 unchanged.\n")
}

// batchStopper fails every batch stream before it is sent.
type batchStopper struct{ stop context.CancelFunc }

func (s batchStopper) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.URL.Path == "/v1/batch" {
		s.stop()
		return nil, context.Canceled
	}
	return http.DefaultTransport.RoundTrip(request)
}

func TestInterruptedImportSaysHowToGoOn(t *testing.T) {
	b := newBoxOffice(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()

	var output strings.Builder
	p := &cli.Program{
		Stdin: strings.NewReader(manyEvents()), Stdout: &output, Stderr: &output, Getenv: b.getenv,
		Transport: batchStopper{stop},
	}
	status := cli.ExitStatus(execute(p, ctx, newRoot(p), splitWords("import - --type seminar --capacity 3")))

	if status < cli.ExitUnavailable || strings.Contains(output.String(), "--idempotency-key") {
		t.Errorf("exit status %d\n%s", status, &output)
	}
	wantText(t, output.String(), "Not finished: ")
	wantText(t, output.String(), "The import stopped at row 2. Run the same command again to import the rest.")

	// This time it is interrupted before it has sent anything.
	p.Stdin = strings.NewReader(manyEvents())
	status = cli.ExitStatus(execute(p, ctx, newRoot(p), splitWords("import - --type seminar --capacity 3")))
	if status != cli.ExitUnavailable || strings.Contains(output.String(), "--wait") {
		t.Errorf("exit status %d\n%s", status, &output)
	}
}

func TestImportShowsProgressOnATerminal(t *testing.T) {
	var stdout, stderr strings.Builder
	p := &cli.Program{
		Stdin: strings.NewReader(manyEvents()), Stdout: &stdout, Stderr: &stderr, Getenv: newBoxOffice(t).getenv,
		Chatty: true,
	}
	if err := execute(p, t.Context(), newRoot(p), splitWords("import - --type seminar --capacity 3")); err != nil {
		t.Fatal(err)
	}

	wantText(t, stderr.String(), "\rdemsctl: 64 of 64 rows (100%)")
	if !strings.HasSuffix(stderr.String(), " \r") {
		t.Errorf("the progress is not erased: %q", stderr.String())
	}
}

// TestSheetExamples runs the examples of import and export, which need files and a shell's redirection.
func TestSheetExamples(t *testing.T) {
	programme, err := filepath.Abs("../../examples/programme.csv")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	if err := os.Symlink(programme, "programme.csv"); err != nil {
		t.Fatal(err)
	}

	if err := os.WriteFile("guests.csv", []byte("Attendee #,Status\n17,Paid\n18,Pending\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	b := newRealBoxOffice(t)
	b.run(cli.ExitDone, "event add seminar/TORM100519 --capacity 3", "")

	commands := sheets.Commands(new(cli.Program))
	for _, command := range append(commands, commands[1].Commands()...) {
		for example := range strings.Lines(command.Example) {
			line, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(example), "demsctl "), " > ")
			if stdout, _ := b.run(cli.ExitDone, line, ""); stdout == "" {
				t.Errorf("%s prints nothing", line)
			}
		}
	}
}
