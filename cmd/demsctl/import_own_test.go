package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems/cmd/internal/cli"
	"dems/internal/wait"
)

// festival has what organisers' files have: unknown headings and types, no year, no seats, events that share a slot,
// a cancelled row, and one that nobody can read.
const festival = `Who performs;Stage;Date;Time;Type;Cancelled
Zoë's band;Tent;Tue 4 March;7 - 9pm;Live music;
'+1 night;Hall;Tue 4 March;7:30 PM;Live music;
Book fair;Yard;4-6 March;All day;Trade show;
Old act;Hall;Tue 4 March;10pm;Live music;yes
Parade;Street;Tue 4 March;ask us;Live music;
`

func TestProgrammeGoesInWithTheCommandThatImportNames(t *testing.T) {
	t.Parallel()

	b, dir := newRealBoxOffice(t), t.TempDir()
	path, rejects := filepath.Join(dir, "festival-2031.csv"), filepath.Join(dir, "rejects.csv")
	if err := os.WriteFile(path, []byte(festival), 0o600); err != nil {
		t.Fatal(err)
	}

	_, stderr := b.run(cli.ExitUsage, "import "+path+" --rejects "+rejects, "")
	_, command, _ := strings.Cut(stderr, "all but 1 of the rows with these flags, run:\n  demsctl ")
	command, _, _ = strings.Cut(command, "\n")
	want := "import " + path + " --rejects " + rejects +
		" --column 'Who performs=title' --year 2031 --add-types --capacity 100 --skip-invalid"
	if command != want {
		t.Fatalf("got\n%s\nwant the command\n%s", stderr, want)
	}

	stdout, _ := b.run(cli.ExitRefused, command+" --dry-run", "")
	wantText(t, stdout, "(Tuesday, 4 March 2031, evening): capacity 100, title \"Zoë's band\"")
	wantText(t, stdout, "It would add these types: livemusic.\n")

	stdout, _ = b.run(cli.ExitRefused, command, "")
	wantText(t, stdout, "Imported: 3 created, 1 cancelled and skipped, 1 invalid and skipped.\n")
	stdout, _ = b.run(cli.ExitRefused, command, "")
	wantText(t, stdout, "Imported: 3 unchanged, 1 cancelled and skipped, 1 invalid and skipped.\n")

	rejected, err := os.ReadFile(rejects)
	if err != nil {
		t.Fatal(err)
	}
	wantText(t, string(rejected), `Parade;Street;Tue 4 March;ask us;Live music;;"Time: enter a time of day`)

	mended := strings.Replace(string(rejected), "ask us", "noon", 1)
	b.expect(cli.ExitDone, "import - --column 'Who performs=title' --year 2031 --capacity 9", mended, "Imported: 1 created.\n")

	_, stderr = b.run(cli.ExitUsage, "import "+rejects+" --rejects "+rejects, "")
	wantText(t, stderr, "that is the file being imported")
}

func TestOwnEventsSurviveExportAndImport(t *testing.T) {
	t.Parallel()

	const events = "eventID,type,seats,title,date,time,end date\n" +
		"a-z_0.9,play,5,None at all,2031-03-04,19:00,2031-03-06\n007,plays,5,,2031-03-05,,\nTORM060331,play,5,,,,\n"
	const bookings = "customer,event\nalice,play/a-z_0.9\nAlice,play/a-z_0.9\nMTLC:AZaz09._-:|,play/007\n"

	b := newRealBoxOffice(t)
	b.run(cli.ExitDone, "import - --add-types", events)
	b.expect(cli.ExitDone, "import -", bookings, "Imported: 3 booked.\n")
	b.expect(cli.ExitDone, "import -", bookings, "Imported: 3 unchanged.\n")
	b.expect(cli.ExitDone, "import -", "event,date\nplay/007,2031-03-05", "Imported: 1 unchanged.\n")

	table, _ := b.run(cli.ExitDone, "export events", "")
	guests, _ := b.run(cli.ExitDone, "export bookings", "")
	wantText(t, table, "TOR:a-z_0.9,play,5,None at all,,,19:00,,,,,2031-03-04,2031-03-06\n")
	wantText(t, guests, "TORC:alice,TOR:a-z_0.9,play\nTORC:Alice,TOR:a-z_0.9,play\n")

	for format, flags := range map[string]string{"csv": " --add-types", "xlsx": " --add-types", "ndjson": ""} {
		other := newRealBoxOffice(t)
		for _, kind := range []string{"events", "bookings"} {
			exported, _ := b.run(cli.ExitDone, "export "+kind+" --format "+format, "")
			other.run(cli.ExitDone, "import -"+flags, exported)
		}

		other.expect(cli.ExitDone, "export events", "", table)
		other.expect(cli.ExitDone, "export bookings", "", guests)
	}

	b.expect(cli.ExitDone, "import -", strings.Replace(table, ",2031-03-05,", ",2031-04-01,", 1), "Imported: 1 updated, 2 unchanged.\n")
	moved, _ := b.run(cli.ExitDone, "export events plays/TOR:007", "")
	wantText(t, moved, "TOR:007,play,5,,,,,,,,,2031-04-01,\n")

	// A customer finds events by their day in pages, which may be a second old.
	b.waitBrowsed("TOR:a-z_0.9")
	b.as("MTLC0001").expect(cli.ExitDone, "import - --type play",
		"customer,date,time,city\nMTLC0001,2031-03-04,7pm,Toronto\n", "Imported: 1 booked.\n")
}

// waitBrowsed waits until pages of events have an event.
func (b *boxOffice) waitBrowsed(id string) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), time.Minute)
	defer cancel()

	for {
		page, _ := b.run(cli.ExitDone, "event list", "")
		if strings.Contains(page, id) {
			return
		}
		if !wait.For(ctx, 25*time.Millisecond) {
			b.t.Fatalf("%s is not in\n%s", id, page)
		}
	}
}

func TestImportSuggestsNoCommandThatImportsNothing(t *testing.T) {
	t.Parallel()

	b, path := newRealBoxOffice(t), filepath.Join(t.TempDir(), "bookings.csv")
	for _, test := range []struct{ file, flags, want string }{
		{
			"customerID,eventID,eventType\nTORC:ann,TOR:lear,play\nTORC:bob,TOR:lear,play\nTORC:eve,TOR:lear,play\n",
			"", "import the events first",
		},
		{
			"Name,Adults,Children\nAnn,2,1\nBob,1,3\nEve,2,2\n",
			" --set event=seminar/TOR:missing", "These flags are not enough",
		},
	} {
		if err := os.WriteFile(path, []byte(test.file), 0o600); err != nil {
			t.Fatal(err)
		}
		_, stderr := b.run(cli.ExitUsage, "import "+path+test.flags, "")
		wantText(t, stderr, test.want)
		if strings.Contains(stderr, "run:") || strings.Contains(stderr, "=ignore") {
			t.Errorf("it suggests a useless command:\n%s", stderr)
		}
	}
}
