package calendar

import (
	"strings"
	"testing"
	"time"
	"unicode"
	"unicode/utf8"

	"pgregory.net/rapid"

	"dems"
)

func written(t rapid.TB, entry Entry) string {
	t.Helper()

	id, _ := dems.ParseEventID("TORE311231")
	customer, _ := dems.ParseUserID("MTLC0001")
	entry.Event = dems.EventKey{Type: dems.Seminar, ID: id}

	var text strings.Builder
	if err := Write(&text, customer, []Entry{entry}, time.Date(2031, 1, 2, 3, 4, 5, 0, time.UTC)); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func TestCalendarHasOneEntryForABooking(t *testing.T) {
	got := written(t, Entry{Title: `Café "Zoë"; 東京`, Venue: `Hall 1, a\b`, StartTime: "19:00", EndTime: "21:30"})

	want := `BEGIN:VCALENDAR
VERSION:2.0
PRODID:-//DEMS//Schedule//EN
BEGIN:VEVENT
UID:seminar-TORE311231-MTLC0001@dems
DTSTAMP:20310102T030405Z
SUMMARY:Café "Zoë"\; 東京
DESCRIPTION:seminar/TORE311231\, in the evening\, booked for MTLC0001.
LOCATION:Hall 1\, a\\b
DTSTART:20311231T190000
DTEND:20311231T213000
END:VEVENT
END:VCALENDAR
`
	if got != strings.ReplaceAll(want, "\n", "\r\n") {
		t.Errorf("got\n%q\nwant, with CRLF,\n%s", got, want)
	}
}

func TestTimesAreThoseAtTheVenue(t *testing.T) {
	const allDay = "DTSTART;VALUE=DATE:20311231\r\nDTEND;VALUE=DATE:20320101"

	for _, test := range []struct{ start, end, want string }{
		{"", "", allDay},
		{"", "21:00", allDay},
		{"00:00", "", "DTSTART:20311231T000000"},
		{"19:00", "19:00", "DTSTART:20311231T190000"},
		{"22:00", "01:30", "DTSTART:20311231T220000\r\nDTEND:20320101T013000"},
	} {
		got := written(t, Entry{StartTime: test.start, EndTime: test.end})
		if !strings.Contains(got, test.want+"\r\nEND:VEVENT") {
			t.Errorf("from %q to %q: got\n%s\nwant %s", test.start, test.end, got, test.want)
		}
	}
}

func TestFoldingKeepsEveryTitle(t *testing.T) {
	characters := rapid.OneOf(rapid.RuneFrom([]rune(`\;,:"<> n東😀`)), rapid.RuneFrom(nil, unicode.L))
	unescape := strings.NewReplacer(`\\`, `\`, `\;`, `;`, `\,`, `,`)

	rapid.Check(t, func(t *rapid.T) {
		title := rapid.StringOfN(characters, 60, 200, -1).Draw(t, "title")
		text := written(t, Entry{Title: title})

		for line := range strings.SplitSeq(text, "\r\n") {
			if len(line) > 75 || !utf8.ValidString(line) {
				t.Fatalf("the line %q is too long, or splits a character", line)
			}
		}

		_, rest, _ := strings.Cut(strings.ReplaceAll(text, "\r\n ", ""), "\r\nSUMMARY:")
		summary, _, _ := strings.Cut(rest, "\r\n")
		if got := unescape.Replace(summary); got != title {
			t.Fatalf("the title %q became %q", title, got)
		}
	})
}
