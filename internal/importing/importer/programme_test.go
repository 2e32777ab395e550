package importer

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
)

// importProgramme is like run, with the default IDs. It returns the answers to the first question, if there is one.
func (m *model) importProgramme(table string, flags ...string) string {
	plan := m.plan(table, append([]string{"type=seminar", "capacity=9"}, flags...)...)
	if !plan.Blocked() {
		return m.do(plan)
	}

	said := "asks"
	for _, answer := range plan.Problems.Groups[0].Examples[0].Answers {
		said += " " + answer.Name + "=" + answer.Value
	}
	return said
}

// outcomes returns the result of importProgramme without the events' IDs.
func outcomes(result string) string {
	if strings.HasPrefix(result, "asks") {
		return result
	}
	return strings.Join(slices.DeleteFunc(strings.Fields(result), func(word string) bool { return strings.HasPrefix(word, "TOR") }), " ")
}

func TestDefaultIDs(t *testing.T) {
	for _, test := range []struct{ name, row, flag, want string }{
		{name: "a title", row: chess, want: "created TOR:chess-club-20310304-1800"},
		{name: "auto", row: chess, flag: "ids=auto", want: "created TORE040331"},
		{name: "no title", row: "2031-03-04,18:00,,", want: "created TORE040331"},
		{name: "only a slot", row: "2031-03-04,evening,Go,", want: "created TORE040331"},
		{name: "only a slot, own", row: "2031-03-04,evening,Go,", flag: "ids=own", want: "created TOR:go-20310304-evening"},
		{name: "only the morning", row: "2031-03-04,morning,Go,", want: "created TOR:go-20310304-morning"},
	} {
		m := newModel(t)
		if got := m.importProgramme(header+test.row, strings.Fields(test.flag)...); got != test.want {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
		if got := outcomes(m.importProgramme(header + test.row)); got != "unchanged" {
			t.Errorf("%s, again: got %s, want unchanged", test.name, got)
		}
	}
}

func TestSecondShowDoesNotReplaceAnEventWithAShortID(t *testing.T) {
	m := newModel(t)
	m.run(header + chess)
	if got := m.importProgramme(header + "2031-03-04,20:00,Chess club,East"); got != asksSimilar {
		t.Errorf("got %s, want %s", got, asksSimilar)
	}
}

const asksSimilar, asksAdd = "asks similar=update similar=add", "asks similar=add"

// shows returns a row for title on each of dates, which are in 2031 unless they have a year.
func shows(title string, dates ...string) (rows string) {
	for _, date := range dates {
		if len(date) == len("03-04") {
			date = "2031-" + date
		}
		rows += date + ",19:30," + title + ",Hall\n"
	}
	return rows
}

func TestCorrectedDate(t *testing.T) {
	season := shows("Lear", "03-10") + shows("Tosca", "03-11") + shows("Aida", "03-12")
	march, april := shows("Quiz", "03-04", "03-11", "03-18", "03-25"), shows("Quiz", "04-01", "04-08", "04-15", "04-22")

	for _, test := range []struct {
		name, before, after, flag string
		want                      string // "" if it must not ask
	}{
		{name: "one row", before: shows("Hamlet", "03-04"), after: shows("hamlet", "03-05"), want: asksSimilar},
		{name: "by months", before: season + shows("Hamlet", "03-04"), after: season + shows("Hamlet", "11-05"), want: asksSimilar},
		{name: "the year", before: shows("Hamlet", "2032-03-04"), after: shows("Hamlet", "03-04"), want: asksSimilar},
		{name: "one night of a run", before: shows("Cats", "03-04", "03-05"), after: shows("Cats", "03-05", "03-09"), want: asksSimilar},
		{name: "every date", before: season + shows("Cats", "03-04"), after: strings.ReplaceAll(season+shows("Cats", "03-04"), "-03-", "-06-"),
			want: asksSimilar},
		{name: "in one month of a series", before: march + april, after: strings.Replace(april, "04-01", "04-02", 1), want: asksSimilar},
		{name: "a row less", before: season + shows("Cats", "03-04", "03-05"), after: season + shows("Cats", "03-06"), want: asksAdd},
		{name: "update", before: shows("Cats", "03-04", "03-05"), after: shows("Cats", "05-02", "05-01"), flag: "similar=update",
			want: "updated TOR:cats-20310305-1930, updated TOR:cats-20310304-1930"},
		{name: "update is unclear", before: shows("Cats", "03-04"), after: shows("Cats", "05-02", "05-01"), flag: "similar=update", want: asksAdd},
		{name: "add", before: shows("Cats", "03-04"), after: shows("Cats", "03-05"), flag: "similar=add", want: "created TOR:cats-20310305-1930"},

		{name: "every date, and a new show", before: season + shows("Cats", "03-04"),
			after: strings.ReplaceAll(season+shows("Cats", "03-04")+shows("Hair", "03-20"), "-03-", "-04-"), want: asksSimilar},
		{name: "a tour in another order", before: shows("Cats", "03-04") + "2031-03-05,19:30,Cats,York\n",
			after: shows("Cats", "05-02") + "2031-05-01,19:30,Cats,York\n", flag: "similar=update", want: asksAdd},

		{name: "another venue", before: shows("Cats", "03-04"), after: "2031-10-04,19:30,Cats,York", flag: "similar=update",
			want: "created TOR:cats-20311004-1930"},
		{name: "a longer run", before: shows("Cats", "03-04"), after: shows("Cats", "03-04", "03-05")},
		{name: "next month", before: march, after: april},
		{name: "next month has grown", before: march + april, after: april + shows("Quiz", "04-29")},
		{name: "next month of a monthly show", before: shows("Club", "02-04"), after: season + shows("Club", "03-04")},
		{name: "years away", before: shows("Cats", "03-04"), after: shows("Cats", "2034-03-04")},
		{name: "the event is over", before: shows("Cats", "01-04"), after: shows("Cats", "03-04")},
		{name: "the row is over", before: shows("Cats", "03-04"), after: shows("Cats", "01-04")},
	} {
		t.Run(test.name, func(t *testing.T) {
			m := newModel(t)
			m.today = time.Date(2031, 2, 1, 0, 0, 0, 0, time.UTC)
			m.importProgramme(header + test.before)

			got := m.importProgramme(header+test.after, strings.Fields(test.flag)...)
			asks := strings.HasPrefix(got, "asks")
			if got != test.want && (test.want != "" || asks) {
				t.Fatalf("got %s, want %q", got, test.want)
			}
			if again := m.importProgramme(header + test.after); !asks && strings.Trim(strings.ReplaceAll(outcomes(again), "unchanged", ""), " ") != "" {
				t.Errorf("again: got %s, want no change", again)
			}
		})
	}
}

func TestCancelledEvent(t *testing.T) {
	const (
		columns   = "eventID,date,time,title,venue,status,seats\n"
		jazz      = ",2031-03-04,19:00,Jazz,Hall,confirmed\n"
		cancelled = ",2031-03-04,19:00,Jazz,Hall,cancelled\n"
		asks      = "asks cancelled=cancel cancelled=keep"
		onlyKeeps = "asks cancelled=keep"
	)

	for _, test := range []struct{ name, before, after, flags, want string }{
		{name: "cancelled", before: jazz, after: cancelled, want: asks},
		{name: "a draft with an ID", before: "a" + jazz, after: "a,,,,,draft", want: onlyKeeps},
		{name: "an unknown status", before: jazz, after: ",2031-03-04,19:00,Jazz,Hall,Limited availability",
			flags: "doubtful=skip cancelled=cancel", want: onlyKeeps},
		{name: "an unreadable time", before: jazz, after: ",2031-03-04,2pm matinee?,Jazz,Hall,cancelled", flags: "cancelled=cancel", want: onlyKeeps},
		{name: "postponed without a date", before: jazz, after: ",TBA,19:00,Jazz,Hall,postponed", flags: "cancelled=cancel", want: onlyKeeps},
		{name: "postponed with the new date", before: jazz, after: ",2031-06-04,19:00,Jazz,Hall,postponed", want: onlyKeeps},
		{name: "postponed, and kept", before: jazz, after: ",TBA,19:00,Jazz,Hall,postponed", flags: "cancelled=keep", want: ""},
		{name: "postponed beside its event", before: jazz, after: jazz + ",TBA,19:00,Jazz,Hall,postponed", want: "unchanged"},
		{name: "beside an unchosen row", before: jazz, flags: "cancelled=cancel only=status=confirmed", want: "created",
			after: cancelled + ",2031-03-04,19:00,Jazz,Hall,pending\n,2031-03-04,9:00,Yoga,Attic,confirmed"},
		{name: "an unchosen row lists its event", before: jazz, after: jazz + ",2031-04-04,19:00,Jazz,Hall,confirmed",
			flags: "only=date=2031-04-04", want: "created"},
		{name: "only a slot", before: ",2031-03-04,evening,,,confirmed", after: ",2031-03-04,evening,,,cancelled", want: asks},
		{name: "keep", before: jazz, after: cancelled, flags: "cancelled=keep", want: ""},
		{name: "cancel", before: jazz, after: cancelled + cancelled, flags: "cancelled=cancel", want: "removed"},
		{name: "no event", after: cancelled, want: ""},
		{name: "beside a live row", before: jazz, after: cancelled + jazz, flags: "cancelled=cancel", want: "unchanged"},
		{name: "beside a live row with an ID", before: "a" + jazz, after: "a" + cancelled + jazz, flags: "cancelled=cancel", want: "unchanged"},
		{name: "beside an invalid row", before: jazz, after: cancelled + ",2031-03-04,19:00,Jazz,Hall,confirmed,lots",
			flags: "cancelled=cancel skip-invalid", want: ""},
		{name: "a replacement gets no guests", before: jazz, after: cancelled + ",2031-03-04,19:00,Blues,Hall,confirmed",
			flags: "cancelled=cancel similar=update", want: "removed created"},
		{name: "postponed to a new row", before: jazz, after: cancelled + ",2031-03-11,19:00,Jazz,Hall,confirmed",
			flags: "cancelled=keep", want: "created"},
		{name: "another performance", before: jazz, after: ",2031-03-04,14:00,Jazz,Hall,cancelled", want: ""},
		{name: "several fit", before: jazz + ",2031-03-04,14:00,Jazz,Hall,confirmed", after: ",2031-03-04,,Jazz,,cancelled",
			flags: "cancelled=cancel", want: "asks cancelled=keep"},
		{name: "a longer title", before: jazz, after: ",2031-03-04,19:00,Jazz (off),Hall,cancelled", flags: "cancelled=cancel", want: asksSimilar},
		{name: "a longer title, confirmed", before: jazz, after: ",2031-03-04,19:00,Jazz (off),Hall,cancelled",
			flags: "cancelled=cancel similar=update", want: "removed"},
		{name: "not chosen", before: jazz, after: jazz + ",2031-03-04,9:00,Yoga,Attic,confirmed",
			flags: "cancelled=cancel only=venue=Attic", want: "created"},
		{name: "not chosen for its status", before: jazz, after: cancelled + ",2031-03-04,9:00,Yoga,Attic,confirmed",
			flags: "only=status=confirmed", want: asks},
	} {
		t.Run(test.name, func(t *testing.T) {
			m := newModel(t)
			m.importProgramme(columns + test.before)
			m.bookAll()
			if got := outcomes(m.importProgramme(columns+test.after, strings.Fields(test.flags)...)); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestOnlyCancellationRemovesBookedEvent(t *testing.T) {
	for column, removesBooked := range map[string]bool{
		"On sale=no": false, "Published=no": false, "Draft=yes": false, "Status=Draft": false, "Cancelled=illness": false,
		"Status=Annulé": true, "Cancelled=yes": true, "Annulé=2031-01-02": true, "Cancelled=Cancelled by the band": true,
	} {
		for _, isBooked := range []bool{false, true} {
			m := newModel(t)
			m.importProgramme("date,title\n2031-03-04,Jazz")
			want := "removed"
			if isBooked {
				m.bookAll()
			}
			if isBooked && !removesBooked {
				want = "asks cancelled=keep"
			}

			heading, cell, _ := strings.Cut(column, "=")
			if got := outcomes(m.importProgramme("date,title,"+heading+"\n2031-03-04,Jazz,"+cell, "cancelled=cancel")); got != want {
				t.Errorf("%s, booked %t: got %q, want %q", column, isBooked, got, want)
			}
		}
	}
}

func TestShowThatHasTakenPlaceIsNotCancelled(t *testing.T) {
	m := newModel(t)
	m.importProgramme(header + chess)
	event := m.events[m.keys()[0]]
	event.Booked, event.CheckedIn = 1, 1
	m.events[event.Key], m.today = event, time.Date(2031, 4, 1, 0, 0, 0, 0, time.UTC)

	if got := m.importProgramme(header+chess, "set=status=cancelled", "cancelled=cancel"); got != "" {
		t.Errorf("got %q, want no step", got)
	}
}

func TestClosingTimeFollowsTheStart(t *testing.T) {
	const columns, stored = "eventID,date,time,closes\n", "2031-03-04T18:00:00Z"

	for _, test := range []struct{ name, row, flag, want, wantCloses string }{
		{name: "another date", row: "2031-04-04,," + stored, want: "asks closes=move closes=keep", wantCloses: stored},
		{name: "another time", row: ",21:00," + stored, want: "asks closes=move closes=keep", wantCloses: stored},
		{name: "move", row: "2031-04-04,," + stored, flag: "closes=move", want: "updated", wantCloses: "2031-04-04T18:00:00Z"},
		{name: "move forward", row: "2031-03-03,," + stored, flag: "closes=move", want: "updated", wantCloses: "2031-03-03T18:00:00Z"},
		{name: "keep", row: "2031-04-04,," + stored, flag: "closes=keep", want: "updated", wantCloses: stored},
		{name: "no cell", row: "2031-04-04,,", want: "updated", wantCloses: "2031-04-04T18:00:00Z"},
		{name: "both change", row: "2031-04-04,,2031-04-01T10:00:00Z", flag: "closes=move", want: "updated", wantCloses: "2031-04-01T10:00:00Z"},
		{name: "only closes", row: ",,2031-03-01T10:00:00Z", want: "updated", wantCloses: "2031-03-01T10:00:00Z"},
		{name: "it would pass", row: "2031-01-31,,", want: "closes_cannot_move", wantCloses: stored},
	} {
		t.Run(test.name, func(t *testing.T) {
			m := newModel(t)
			m.today = time.Date(2031, 2, 1, 0, 0, 0, 0, time.UTC)
			m.importProgramme(columns + "hamlet,2031-03-04,19:00," + stored)

			for _, want := range []string{test.want, strings.Replace(test.want, "updated", "unchanged", 1)} {
				got := outcomes(m.importProgramme(columns+"hamlet,"+test.row, strings.Fields(test.flag)...))
				if closes := m.events[m.keys()[0]].Details.Text(dems.ParamCloses); got != want || closes != test.wantCloses {
					t.Fatalf("got %s and closes %s, want %s and %s", got, closes, want, test.wantCloses)
				}
			}
		})
	}
}

func TestMoveIntoThePastAsks(t *testing.T) {
	m := newModel(t)
	m.today = time.Date(2031, 2, 1, 0, 0, 0, 0, time.UTC)

	for _, step := range []struct{ row, flag, want string }{
		{row: "old,2030-03-04", want: "created"},
		{row: "gala,2031-03-04", want: "created"},
		{row: "gala,2030-03-04", want: "asks past=move"},
		{row: "gala,2030-03-04", flag: "past=move", want: "updated"},
	} {
		if got := outcomes(m.importProgramme("eventID,date\n"+step.row, strings.Fields(step.flag)...)); got != step.want {
			t.Errorf("%s %s: got %s, want %s", step.row, step.flag, got, step.want)
		}
	}
}
