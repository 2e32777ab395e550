package calendar

import (
	"cmp"
	"regexp"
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
	entry.Event = cmp.Or(entry.Event, dems.EventKey{Type: dems.Seminar, ID: id})

	var text strings.Builder
	if err := Write(&text, customer, []Entry{entry}, time.Date(2031, 1, 2, 3, 4, 5, 0, time.UTC)); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func clock(text string) dems.TimeOfDay {
	parsed, _ := dems.ParseTimeOfDay(text)
	return parsed
}

func day(text string) dems.Date {
	parsed, _ := dems.ParseDate(text)
	return parsed
}

func hamlet(date, endDate string) Entry {
	id, _ := dems.ParseEventID("TOR:hamlet")
	return Entry{Event: dems.KeyOf("play", id), Zone: "America/Toronto", Caption: dems.Caption{
		Date: day(date), EndDate: day(endDate), StartTime: clock("22:00"), EndTime: clock("04:00"),
	}}
}

func TestOwnEventHasItsZone(t *testing.T) {
	want := `BEGIN:VTIMEZONE
TZID:America/Toronto
BEGIN:STANDARD
DTSTART:20310307T170000
TZOFFSETFROM:-0500
TZOFFSETTO:-0500
TZNAME:EST
END:STANDARD
BEGIN:DAYLIGHT
DTSTART:20310309T020000
TZOFFSETFROM:-0500
TZOFFSETTO:-0400
TZNAME:EDT
END:DAYLIGHT
END:VTIMEZONE
BEGIN:VEVENT
UID:play-TOR:hamlet-MTLC0001@dems
DTSTAMP:20310102T030405Z
SEQUENCE:0
SUMMARY:play/TOR:hamlet
DESCRIPTION:play/TOR:hamlet\, booked for MTLC0001.
DTSTART;TZID=America/Toronto:20310308T220000
DTEND;TZID=America/Toronto:20310309T040000
END:VEVENT
`
	if got := written(t, hamlet("2031-03-08", "")); !strings.Contains(got, strings.ReplaceAll(want, "\n", "\r\n")) {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestZoneHasEveryChangeOfTheClocks(t *testing.T) {
	got := written(t, hamlet("2031-01-15", "2099-12-31"))
	if summers := strings.Count(got, "BEGIN:DAYLIGHT"); summers != 69 || strings.Count(got, "BEGIN:STANDARD") != 70 {
		t.Errorf("%d summers in\n%s", summers, got)
	}
}

func TestZoneBeginsWithStandardTime(t *testing.T) {
	observance := regexp.MustCompile(`BEGIN:(\w+)\r\nDTSTART:(\d{8})T\d+\r\nTZOFFSETFROM:(.{5})\r\nTZOFFSETTO:(.{5})`)

	// The dates are past, so that a new version of the tz database can't change them.
	for name, test := range map[string]struct{ zone, date, want string }{
		"a summer":            {"America/Toronto", "2024-07-01", "STANDARD 20231105 -0400 -0500, DAYLIGHT 20240310 -0500 -0400"},
		"a winter":            {"America/Toronto", "2024-01-15", "STANDARD 20240114 -0500 -0500"},
		"a southern summer":   {"Australia/Sydney", "2024-01-15", "STANDARD 20230402 +1100 +1000, DAYLIGHT 20231001 +1000 +1100"},
		"a southern winter":   {"Australia/Sydney", "2024-07-01", "STANDARD 20240701 +1000 +1000"},
		"no daylight saving":  {"Asia/Kolkata", "2024-07-01", "STANDARD 20240701 +0530 +0530"},
		"a permanent advance": {"Asia/Pyongyang", "2018-07-01", "STANDARD 20180701 +0900 +0900"},
		"an Irish summer":     {"Europe/Dublin", "2024-07-01", "STANDARD 20231029 +0100 +0000, DAYLIGHT 20240331 +0000 +0100"},
		"an Irish winter":     {"Europe/Dublin", "2024-01-15", "STANDARD 20240114 +0000 +0000"},
		"Morocco":             {"Africa/Casablanca", "2024-07-01", "STANDARD 20240310 +0100 +0000, DAYLIGHT 20240414 +0000 +0100"},
		"Morocco in Ramadan":  {"Africa/Casablanca", "2024-03-25", "STANDARD 20240324 +0000 +0000"},
		"the last night of a summer": {"America/Toronto", "2024-11-02",
			"STANDARD 20231105 -0400 -0500, DAYLIGHT 20240310 -0500 -0400, STANDARD 20241103 -0400 -0500"},
	} {
		entry := hamlet(test.date, "")
		entry.Zone = test.zone

		var found []string
		for _, match := range observance.FindAllStringSubmatch(written(t, entry), -1) {
			found = append(found, strings.Join(match[1:], " "))
		}
		if got := strings.Join(found, ", "); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestCalendarHasOneEntryForABooking(t *testing.T) {
	got := written(t, Entry{Revision: 7, Caption: dems.Caption{
		Title: `Café "Zoë"; 東京`, Venue: `Hall 1, a\b`, StartTime: clock("19:00"), EndTime: clock("21:30"),
	}})

	want := `BEGIN:VCALENDAR
VERSION:2.0
PRODID:-//DEMS//Schedule//EN
BEGIN:VEVENT
UID:seminar-TORE311231-MTLC0001@dems
DTSTAMP:20310102T030405Z
SEQUENCE:7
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

func TestEmptyCalendarHasAComponentButNoEvent(t *testing.T) {
	var text strings.Builder
	err := Write(&text, dems.UserID{}, nil, time.Date(2031, 1, 2, 3, 4, 5, 0, time.UTC))

	got := text.String()
	if err != nil || !strings.Contains(got, "BEGIN:VTIMEZONE\r\nTZID:UTC\r\nBEGIN:STANDARD") || strings.Contains(got, "VEVENT") {
		t.Errorf("%v in\n%s", err, got)
	}
}

func TestTimesAreThoseAtTheVenue(t *testing.T) {
	const allDay = "DTSTART;VALUE=DATE:20311231\r\nDTEND;VALUE=DATE:20320101"

	for _, test := range []struct{ start, end, endDate, want string }{
		{"", "", "", allDay},
		{"", "21:00", "", allDay},
		{"00:00", "", "", "DTSTART:20311231T000000"},
		{"09:00", "", "", "DTSTART:20311231T090000"},
		{"19:00", "", "2031-12-31", "DTSTART:20311231T190000"},
		{"19:00", "00:00", "", "DTSTART:20311231T190000\r\nDTEND:20320101T000000"},
		{"19:00", "19:00", "", "DTSTART:20311231T190000\r\nDTEND:20320101T190000"},
		{"22:00", "01:30", "2031-12-31", "DTSTART:20311231T220000\r\nDTEND:20320101T013000"},
		{"18:00", "16:00", "2032-01-02", "DTSTART:20311231T180000\r\nDTEND:20320102T160000"},
		{"22:00", "01:30", "", "DTSTART:20311231T220000\r\nDTEND:20320101T013000"},
		{"22:00", "01:30", "2032-01-01", "DTSTART:20311231T220000\r\nDTEND:20320101T013000"},
		{"19:00", "19:00", "2032-01-02", "DTSTART:20311231T190000\r\nDTEND:20320102T190000"},
		{"19:00", "", "2032-01-02", "DTSTART:20311231T190000\r\nDTEND:20320103T000000"},
		{"", "", "2032-01-02", "DTSTART;VALUE=DATE:20311231\r\nDTEND;VALUE=DATE:20320103"},
	} {
		got := written(t, Entry{Caption: dems.Caption{
			StartTime: clock(test.start), EndTime: clock(test.end), EndDate: day(test.endDate),
		}})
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
		text := written(t, Entry{Caption: dems.Caption{Title: title}})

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
