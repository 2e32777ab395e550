package main

import (
	"regexp"
	"strings"
	"testing"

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
