package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"

	"dems/cmd/internal/cli"
	"dems/node"
	"dems/test/testcluster"
)

// commandsWithEncoding returns the advised commands that have --encoding, without the program's name.
func commandsWithEncoding(t *testing.T, said string) (lines []string) {
	t.Helper()
	for _, match := range regexp.MustCompile(`(?m)^ +demsctl (.*--encoding.*)$`).FindAllStringSubmatch(said, -1) {
		lines = append(lines, match[1])
	}
	if len(lines) != 2 {
		t.Fatalf("got %d commands with --encoding, want 2:\n%s", len(lines), said)
	}
	return lines
}

func TestImportAsksForTheEncoding(t *testing.T) {
	t.Parallel()

	for answer, title := range []string{"L\xe9a Roy", "L\x8ea Roy"} { // Windows-1252, then Mac Roman
		b, file := newBoxOffice(t), "event,capacity,title\n"+pan+",9,"+title+"\n"
		said := b.says(cli.ExitUsage, "import -", file, `"Léa"`)
		if strings.Contains(said, "Roy") || strings.Contains(b.exported("events", "csv"), "Roy") {
			t.Errorf("the import has printed or stored more than one word:\n%s", said)
		}

		b.run(cli.ExitDone, commandsWithEncoding(t, said)[answer], file)
		b.says(cli.ExitDone, "event show "+pan, "", "Léa Roy")
	}
}

func TestPlanPutAsksForTheEncoding(t *testing.T) {
	t.Parallel()

	const file = "section,row,place\nC\x99t\x8e,A,1-3\n"
	b := newBoxOffice(t)
	said := b.says(cli.ExitUsage, "plan put TOR:hall -", file, `"Côté"`)
	b.run(cli.ExitDone, commandsWithEncoding(t, said)[1], file)
	b.says(cli.ExitDone, "plan show TOR:hall", "", "Côté")
}

// upgraded raises the cluster to the highest feature level.
func (b *boxOffice) upgraded() *boxOffice {
	b.t.Helper()
	b.run(cli.ExitDone, "cluster upgrade --yes", "")
	return b
}

// newOfficeWithUnlistedType returns a cluster in which a seat has the type Early, which its event no longer lists.
func newOfficeWithUnlistedType(t *testing.T) *boxOffice {
	const event = "event add " + pan + " --capacity 9 --seats-per-customer 9 --ticket-types "
	source := newBoxOffice(t)
	for _, line := range []string{
		event + "Adult,Early", "order put a --customer TORC:1 " + pan + " --ticket-types Adult",
		"order put a --customer TORC:2 " + pan + "=2 --ticket-types Early,Adult", event + "Adult,Child",
	} {
		source.run(cli.ExitDone, line, "")
	}
	return source
}

func TestImportOfUnlistedTypesNeverChangesTheList(t *testing.T) {
	t.Parallel()

	source, target := newOfficeWithUnlistedType(t), newBoxOffice(t).upgraded()
	target.run(cli.ExitDone, "import -", source.exported("events", "csv"))
	target.run(cli.ExitDone, "import -", source.exported("bookings", "csv"))

	if got, want := target.contents(), source.contents(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if changes := target.says(cli.ExitDone, "-o json changes", ""); strings.Count(changes, `"addEvent"`) != 1 {
		t.Errorf("the event was changed after it was created:\n%s", changes)
	}
}

func TestImportOfUnlistedTypesAdvisesTheUpgrade(t *testing.T) {
	t.Parallel()

	source := newOfficeWithUnlistedType(t)
	config := testcluster.Config{Nodes: 1, Change: func(c *node.Config) { c.Level = 10 }}
	target := boxOfficeAt(t, testcluster.Start(t, config).FrontEnd().URL)
	wantUnchanged := func(file string) {
		t.Helper()
		before := target.contents()
		target.says(cli.ExitRefused, "import - --skip-invalid", file, "upgrade_required", "demsctl cluster upgrade")
		if after := target.contents(); after != before {
			t.Errorf("the import has changed\n%s\nto\n%s", before, after)
		}
	}

	wantUnchanged(source.wholeExport())
	target.run(cli.ExitDone, "import -", source.exported("events", "csv"))
	wantUnchanged(source.exported("bookings", "ndjson"))
	wantUnchanged(source.exported("bookings", "csv"))

	target.run(cli.ExitDone, "cluster upgrade --yes", "")
	target.run(cli.ExitDone, "import -", source.exported("bookings", "csv"))
	if got, want := target.contents(), source.contents(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestExportReplacesTheTypesOfAnInterruptedImportOfVersion12(t *testing.T) {
	t.Parallel()

	source, target := newOfficeWithUnlistedType(t), newBoxOffice(t).upgraded()
	target.run(cli.ExitDone, "event add "+pan+" --capacity 9 --ticket-types 'Adult,Child,(import in progress),Early'", "")
	target.run(cli.ExitDone, "order put a --customer TORC:1 "+pan+" --ticket-types Adult", "")

	target.run(cli.ExitDone, "import -", source.exported("events", "csv"))
	target.run(cli.ExitDone, "import -", source.exported("bookings", "csv"))
	if got, want := target.contents(), source.contents(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestImportMasksPhoneNumbersAndBirthdays(t *testing.T) {
	t.Parallel()

	b := newBoxOffice(t)
	b.run(cli.ExitDone, "event add "+pan+" --capacity 9", "")
	const guests = " --set event=" + pan
	private := regexp.MustCompile(`555|0199|1987|06 12|0… 1|12 34`)

	for name, c := range map[string]struct{ flags, file string }{
		"guest list":   {guests, "customer,Phone,Birthday\nann,514-555-0199,1987-03-04\nbob,514-555-0199,1987-03-05\n"},
		"in French":    {guests, "customer;Téléphone;Date de naissance\nann;06 12 34 56 78;4 mars 1987\n"},
		"unclear":      {guests, "customer,Guest number,Reply by,ID\nann,5145550199,04/03/1987,5145550199\nbob,5145550198,,5145550198\n"},
		"no event":     {"", "Name,Mobile,Born\nAnn,+1 (514) 555 0199,4 March 1987\n"},
		"programme":    {" --type seminar --capacity 9", "date,title,Artist's phone,Born\n2098-03-04,Jazz,514.555.0199,1987-03-04\n"},
		"no header":    {guests, "Ann Lee,514 555 0199,04/03/1987\n"},
		"a stray cell": {guests, "customer,Name\nann,Ann,514 555 0199\nbob,Bob\ncy,Cy\n"},
		"a stray quote": {guests + " --skip-invalid",
			"customer,Name,Phone,Birthday\nann,\"Ann,514 555 0199,1987-03-04\nbob,Bob,,\ncy,Cy,,\n"},
		"NDJSON": {"", `{"name":"Ann","phone":"514-555-0199"}` + "\n"},
	} {
		for _, output := range []string{"", "-o json "} {
			_, stdout, stderr := b.attempt(output+"import - --dry-run"+c.flags, c.file)
			if said := strings.ReplaceAll(stdout+stderr, b.variables["DEMS_ENDPOINTS"], ""); private.MatchString(said) {
				t.Errorf("%s prints %q:\n%s", name, private.FindString(said), said)
			}
		}
	}
	b.says(cli.ExitDone, "-o json import - --dry-run --names"+guests, "customer,Phone\nann,514-555-0199\n", "514-555-0199")
}

func TestRejectedRowsArePrivate(t *testing.T) {
	t.Parallel()

	b, dir := newBoxOffice(t), t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "old.csv"), nil, 0o644); err != nil {
		t.Fatal(err)
	}

	for _, name := range []string{"old.csv", "new.csv", "new.xlsx"} {
		path := filepath.Join(dir, name)
		b.run(cli.ExitRefused, "import - --rejects "+path, "customer,event\nann,"+pan+"\n")
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: got %v, %v; want the mode 0600", name, info, err)
		}
	}
}

func TestAdviceForJSONLeadsToAnImport(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("jq"); err != nil {
		t.Skip("jq is not installed")
	}

	const first = `{"eventID":"TORM040331","eventType":"seminar","capacity":9,"title":"Jazz"}`
	const second = `{"title":"Léa, \"live\"","eventType":"seminar","eventID":"TORE040331","capacity":5,"ticketTypes":["Adult","Child"]}`
	const records = "[" + first + ",\n" + second + "]"

	for name, text := range map[string]string{
		"records":    records,
		"operations": strings.ReplaceAll(records, "{", `{"op":"addEvent",`),
		"document":   `{"events":` + records + "}",
		"lines":      first + "\n" + second + "\n",
		"rows":       `[["event","capacity","title","ticketTypes"],["` + pan + `",5,"Léa, \"live\"","Adult, Child"]]`,
	} {
		b, path := newBoxOffice(t), filepath.Join(t.TempDir(), "events.json")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}

		said := strings.ReplaceAll(b.says(cli.ExitUsage, "import "+path, ""), "FILE", path)
		advised := regexp.MustCompile(`jq .* > (\S+)`).FindStringSubmatch(said)
		if advised == nil {
			t.Fatalf("%s: no command is advised:\n%s", name, said)
		}
		if output, err := exec.CommandContext(t.Context(), "sh", "-c", advised[0]).CombinedOutput(); err != nil {
			t.Fatalf("%s: %s: %v\n%s", name, advised[0], err, output)
		}

		b.run(cli.ExitDone, "import "+advised[1], "")
		b.says(cli.ExitDone, "event show "+pan, "", `Léa, "live"`, "Adult, Child")
	}
}

func TestImportAsksAboutHiddenRowsAndUnwantedSheets(t *testing.T) {
	t.Parallel()

	book := excelize.NewFile()
	defer book.Close()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(book.SetSheetName("Sheet1", "Liste d'attente"))
	_, err := book.NewSheet("Sheet1")
	check(err)
	check(book.SetSheetCol("Sheet1", "A1", &[]string{"customer", "ann", "bob"}))
	check(book.SetSheetCol("Liste d'attente", "A1", &[]string{"customer", "cy"}))
	check(book.SetRowVisible("Sheet1", 3, false))
	saved, err := book.WriteToBuffer()
	check(err)

	const line = "import - --set event=" + pan
	b, file := newBoxOffice(t), saved.String()
	b.run(cli.ExitDone, "event add "+pan+" --capacity 9", "")
	b.says(cli.ExitUsage, line+" --hidden-rows read", file, "Liste d'attente", "--sheet")
	b.says(cli.ExitUsage, line+" --sheet Sheet1", file, "row 3", "--hidden-rows skip", "--hidden-rows read")
	b.says(cli.ExitDone, "-o json "+line+" --sheet Sheet1 --hidden-rows skip", file, `"booked":1`, `"unchosen":1`)
	b.says(cli.ExitDone, "-o json "+line+" --sheet Sheet1 --hidden-rows read", file, `"booked":1`, `"unchanged":1`)
}

func TestImportAsksAboutDuplicateTypedRows(t *testing.T) {
	t.Parallel()

	const line, file = "import - --set event=" + pan, "customer,Ticket Type\nann,Adult\nann,Adult\n"
	for answer, want := range map[string]string{"skip": `["Adult"]`, "add": `["Adult","Adult"]`} {
		b := newBoxOffice(t)
		b.run(cli.ExitDone, "event add "+pan+" --capacity 9 --seats-per-customer 9 --ticket-types Adult,Child", "")
		b.says(cli.ExitUsage, line, file, "row 3", "--duplicates "+answer)
		b.run(cli.ExitDone, line+" --duplicates "+answer, file)
		b.says(cli.ExitDone, "export bookings --format ndjson", "", want)
		if answer == "add" { // earlier releases did that without asking
			b.says(cli.ExitDone, "-o json "+line, file, `"unchanged":2`)
		}
	}
}
