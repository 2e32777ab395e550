package sheet

import (
	"strings"
	"testing"
)

func TestEachTimeIsConvertedFromItsOwnOffset(t *testing.T) {
	const header, convert = "Title,Start,End,Duration,Time zone\nA,", "zones=convert"

	expectMeanings(t, []example{
		{header + "2031-03-29T22:00:00+01:00,2031-03-30T04:00:00+02:00,,", convert, "2031-03-29 17:00 22:00 A"},
		{header + "2031-03-29T22:00:00+01:00,2031-03-30T02:00:00Z,,", convert, "2031-03-29 17:00 22:00 A"},
		{header + "2031-03-29T21:00:00Z,2031-03-30T04:00:00+02:00,,", convert, "2031-03-29 17:00 22:00 A"},
		{header + "2031-03-29T17:00:00-04:00,2031-03-30T04:00:00+02:00,,", convert, "2031-03-29 17:00 22:00 A"},
		{header + "2031-03-29T22:00:00+01:00,23:00,,", convert, "2031-03-29 17:00 18:00 A"},
		{header + "2031-03-29 22:00,2031-03-30 04:00,,Europe/Berlin", convert, "2031-03-29 17:00 22:00 A"},
		{header + "2031-03-29 22:00,04:00,,Europe/Berlin", convert, "2031-03-29 17:00 22:00 A"},
		{header + "2031-03-29 22:00,,5h,Europe/Berlin", convert, "2031-03-29 17:00 22:00 A"},
		{header + "2031-03-04 5pm EST,7pm PST,,", convert, "2031-03-04 17:00 22:00 A"},
		{header + "2031-03-04 5pm EST,7pm PST,,", "", "?--zones keep"},
	})
}

func TestSalesWindowWithoutAYearFitsItsEvent(t *testing.T) {
	const header, asked = "eventID,date,opens,closes\nTOR:a,20 Dec,,\nTOR:b,", "the year cannot be worked out"

	for row, want := range map[string]string{
		"10 Jan,2 Jan,9 Jan 18:00":          "2032-01-02T05:00:00Z|2032-01-09T23:00:00Z",
		"10 Jan,1 Dec,31 Dec 18:00":         "2031-12-01T05:00:00Z|2031-12-31T23:00:00Z",
		"10 Jan,2 Jan 2031,Fri 9 Jan 18:00": "2031-01-02T05:00:00Z|2032-01-09T23:00:00Z",
		"31 Dec,5 Jan,1 Jan 02:00":          "2031-01-05T05:00:00Z|2032-01-01T07:00:00Z",
		"1 Mar,,29 Feb 18:00":               "2032-02-29T23:00:00Z",
		"10 Jan 2031,1 Dec,":                asked,
		",,9 Jan 18:00":                     asked,
	} {
		if got := reading([]byte(header+row), "", ownOptions("year=2031", "two-years")); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", row, got, want)
		}
	}
}

func TestZonesThatAreWrittenAsOffsets(t *testing.T) {
	const row = "Title,Date,Time,Time zone\nA,2031-07-04,19:00,"

	for _, zone := range []string{"UTC", "UTC+00:00", "GMT +0", "utc±00", "Etc/GMT", "+00", "(UTC) Coordinated Universal Time"} {
		expectMeanings(t, []example{{row + zone, "", "2031-07-04 15:00 A"}})
	}
	for _, zone := range []string{"UTC+02:00", "+02:00", "+0200", "+2", "(+02:00)"} {
		expectMeanings(t, []example{{row + zone, "", "?--zones keep"}, {row + zone, "zones=convert", "2031-07-04 13:00 A"}})
	}
	expectMeanings(t, []example{
		{"Title,Date,Time (UTC+0)\nA,2031-07-04,19:00", "", "2031-07-04 15:00 A"},
		{row + "-05:00", "", "2031-07-04 19:00 A"},
		{row + "−08:00", "", "?--zones keep"},
		{row + "(UTC+00:00) London", "", "?--zones keep"},
		{row + "(GMT-05:00) Eastern Time", "", "2031-07-04 19:00 A"},
		{row + "UTC-4", "", "2031-07-04 19:00 A"},
	})
}
