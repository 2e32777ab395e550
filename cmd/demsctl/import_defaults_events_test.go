package main

import (
	"regexp"
	"strings"
	"testing"

	"dems/cmd/internal/cli"
)

const importShows = "import - --type seminar --capacity 9"

// eventKeys returns the keys of all events, in chronological order.
func (b *boxOffice) eventKeys() (keys []string) {
	b.t.Helper()
	exported, _ := b.run(cli.ExitDone, "export events", "")
	for _, line := range strings.Split(strings.TrimSpace(exported), "\n")[1:] {
		id, _, _ := strings.Cut(line, ",")
		keys = append(keys, "seminar/"+id)
	}
	return keys
}

// asksAboutEvents runs an import that must change no event, and checks that its question has parts.
func (b *boxOffice) asksAboutEvents(line, file string, parts ...string) (question string) {
	b.t.Helper()
	before, _ := b.run(cli.ExitDone, "export events", "")
	_, question = b.run(cli.ExitUsage, line, file)
	wantAll(b.t, question, parts...)
	b.expect(cli.ExitDone, "export events", "", before)
	return question
}

func TestTitledEventsGetCustomIDs(t *testing.T) {
	t.Parallel()
	const earlier = "Date,Time,Title\n2098-03-04,19:00,Jazz\n"
	b := newRealBoxOffice(t)

	b.says(cli.ExitDone, importShows+" --ids auto", earlier, "1 created")
	b.says(cli.ExitDone, importShows, earlier+"2098-03-05,19:00,Blues\n", "1 created, 1 unchanged")
	if keys := strings.Join(b.eventKeys(), " "); !strings.Contains(keys, "/TORE040398") || !strings.Contains(keys, "/TOR:blues-") {
		t.Errorf("got the events %s, want Jazz with its short ID, and Blues with a custom ID", keys)
	}
}

func TestCorrectedDateAsks(t *testing.T) {
	t.Parallel()
	const first, corrected = "Date,Heure,Titre\n2098-03-04,19:00,L’Été  indien\n", "Date,Heure,Titre\n2098-06-05,19:00,L’été indien\n"
	b := newRealBoxOffice(t)
	b.run(cli.ExitDone, importShows+" --ids own", first)
	event := b.eventKeys()[0]

	b.asksAboutEvents(importShows, corrected, "row 2", "--similar update", "--similar add")
	b.says(cli.ExitDone, importShows+" --similar update", corrected, "1 updated")
	b.says(cli.ExitDone, "export events "+event, "", "2098-06-05")
	b.says(cli.ExitDone, importShows, corrected, "1 unchanged")

	b.asksAboutEvents(importShows, first, "row 2")
	b.says(cli.ExitDone, importShows+" --similar add", first, "1 created")
}

func TestAdviceReplacesAnEventWithAShortID(t *testing.T) {
	t.Parallel()
	for name, corrected := range map[string]string{"date": "2098-03-05,19:00", "slot": "2098-03-04,14:00"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := "Date,Time,Title\n" + corrected + ",Jazz\n"
			b := newRealBoxOffice(t)
			b.run(cli.ExitDone, "event add seminar/TORE040398 --capacity 9 --title Jazz --start-time 19:00", "")
			b.run(cli.ExitDone, "book seminar/TORE040398 --customer TORC:ann", "")

			question := b.asksAboutEvents(importShows+" --similar update", file, "--similar add", "demsctl event remove")
			b.says(cli.ExitDone, importShows+" --similar add", file, "1 created")
			b.run(cli.ExitDone, regexp.MustCompile(`event remove \S+ --to \S+`).FindString(question), "")
			b.says(cli.ExitDone, "export bookings", "", "TORC:ann,TOR:jazz-")
			b.says(cli.ExitDone, importShows, file, "1 unchanged")
		})
	}
}

func TestCancelledShowAsks(t *testing.T) {
	t.Parallel()
	const programme = "Date,Time,Title,Paid,Status\n2098-03-04,19:00,Jazz,yes,confirmed\n2098-03-11,19:00,Jazz,yes,confirmed\n"
	cancelled := strings.Replace(programme, "confirmed", "cancelled", 1)
	b := newRealBoxOffice(t)
	b.run(cli.ExitDone, importShows, programme)
	events := b.eventKeys()
	b.run(cli.ExitDone, "book --customer TORC:ann "+events[0], "")

	b.asksAboutEvents(importShows, cancelled, "row 2", "1 booked", "--cancelled cancel", "--cancelled keep")
	b.says(cli.ExitDone, importShows+" --cancelled keep -o json", cancelled, `"cancelled":1`)
	b.says(cli.ExitDone, importShows+" --cancelled cancel --dry-run", cancelled, "would remove "+events[0], "1 booked")
	b.says(cli.ExitDone, "export bookings", "", "TORC:ann")

	b.says(cli.ExitDone, importShows+" --cancelled cancel -o json", cancelled, `"removed":1`, `"cancelled":0`)
	if booked, _ := b.run(cli.ExitDone, "export bookings", ""); strings.Contains(booked, "TORC:ann") || len(b.eventKeys()) != 1 {
		t.Errorf("got the events %v and the bookings %s, want only the second show, without Ann", b.eventKeys(), booked)
	}
	b.says(cli.ExitDone, importShows, cancelled, "1 unchanged")
}

func TestShowThatIsNotOnSaleAsks(t *testing.T) {
	t.Parallel()
	const programme = "Date,Time,Title,On sale\n2098-03-04,19:00,Jazz,"
	b := newRealBoxOffice(t)
	b.run(cli.ExitDone, importShows, programme+"yes")
	b.run(cli.ExitDone, "book --customer TORC:ann "+b.eventKeys()[0], "")

	b.asksAboutEvents(importShows, "Date,Title,Status\nTBA,Jazz,Postponed", "row 2", "--cancelled keep")
	question := b.asksAboutEvents(importShows+" --cancelled cancel", programme+"no", "row 2", "--cancelled keep")
	b.run(cli.ExitDone, regexp.MustCompile(`event add \S+ --closes `).FindString(question)+"2020-01-01T00:00:00Z", "")
	b.says(cli.ExitDone, importShows+" --cancelled keep -o json", programme+"no", `"cancelled":1`)
	b.says(cli.ExitDone, "export bookings", "", "TORC:ann")
}

func TestImportMasksPhonesInUnexpectedColumns(t *testing.T) {
	t.Parallel()
	b := newRealBoxOffice(t)
	b.run(cli.ExitDone, "event add seminar/TORE040398 --capacity 9", "")

	for _, table := range []string{
		"event,customer,Status\nseminar/TORE040398,1,Paid\nseminar/TORE040398,2,call 06 12 34 56 78",
		"event,customer,Nombre\nseminar/TORE040398,1,2\nseminar/TORE040398,2,0612345678",
		"Date,Title,Info,Contact\n2098-03-04,Jazz,tel0612345678,jo@example.org",
	} {
		stdout, stderr := b.run(cli.ExitUsage, "import - --type seminar", table)
		if leak := regexp.MustCompile(`56 ?78|jo@`).FindString(stdout + stderr); leak != "" {
			t.Errorf("the output has %q:\n%s%s", leak, stdout, stderr)
		}
	}
}

func TestPostponedShowWithItsOldClosingTimeAsks(t *testing.T) {
	t.Parallel()
	// Sales close at the start, which is 19:00 in Toronto. The show moves from winter to summer.
	const postponed = "eventID,date,closes\ngala,2098-07-04,2098-01-05T00:00:00Z\n"
	b := newRealBoxOffice(t)
	b.run(cli.ExitDone, "event add seminar/TOR:gala --capacity 9 --date 2098-01-04 --start-time 19:00 --closes 2098-01-05T00:00:00Z", "")

	b.asksAboutEvents(importShows, postponed, "row 2", "--closes move", "--closes keep")
	for _, outcome := range []string{"1 updated", "1 unchanged"} {
		b.says(cli.ExitDone, importShows+" --closes move", postponed, outcome)
		b.says(cli.ExitDone, "export events", "", "2098-07-04T23:00:00Z")
	}
}

func TestMovingAShowIntoThePastAsksOutsideATerminal(t *testing.T) {
	t.Parallel()
	const lastSeason = "eventID,date\ngala,2020-03-04\n"
	b := newRealBoxOffice(t)

	for _, answer := range []string{" --past move", " --yes"} {
		b.run(cli.ExitDone, "event add seminar/TOR:gala --capacity 9 --date 2098-03-04", "")
		b.asksAboutEvents(importShows, lastSeason, "row 2", "--past move")
		b.asksAboutEvents("import -", `{"op":"addEvent","eventType":"seminar","eventID":"TOR:gala","date":"2020-03-04"}`, "line 1")
		b.says(cli.ExitDone, importShows+answer, lastSeason, "1 updated")
	}
}

func TestImportedPlanKeepsASmallerCapacityAtTheFloor(t *testing.T) {
	t.Parallel()
	b := newBoxOfficeAtTheFloor(t)
	b.run(cli.ExitDone, "plan put TOR:main -", "row,places,category\nA,1-30,stalls")
	b.run(cli.ExitDone, "event add seminar/TOR:gala --capacity 10 --date 2098-03-04", "")

	b.says(cli.ExitDone, "import -", "event,plan\nseminar/TOR:gala,TOR:main\n", "1 updated")
	b.says(cli.ExitDone, "export events", "", "TOR:gala,seminar,10,")
}
