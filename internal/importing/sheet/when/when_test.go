package when

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestTimesOfDay(t *testing.T) {
	for text, want := range map[string]string{
		"19:00": "19:00", "9:05": "09:05", "19:00:00.000": "19:00", "19.30": "19:30", "19h": "19:00",
		"7:00 PM": "19:00", "7pm": "19:00", "7:00\u202fp.m.": "19:00", "12:00 AM": "00:00", "12:30 pm": "12:30",
		"19 h 30": "19:30", "Noon": "12:00", "19:30 Uhr": "19:30",

		"7": "", "1900": "", "19.3": "", "0.25": "", "25:00": "", "19:60": "", "19:00 am": "", "7-9 pm": "", "": "",
	} {
		got := ""
		if clock, err := parseClock(simplify(text)); err == nil {
			got = clock.TimeOfDay().String()
		}
		if got != want {
			t.Errorf("%q is %q, want %q", text, got, want)
		}
	}
}

func TestDatesWithOneReading(t *testing.T) {
	for text, want := range map[string]string{
		"March 4th, 2031": "2031-03-04", "the 1st of Sept. 2031": "2031-09-01", "mardi 4 mars 2031": "2031-03-04",
		"1er août 2031": "2031-08-01", "04MAR2031": "2031-03-04", "2031年3月4日": "2031-03-04", "31-Mar-04": "2004-03-31",
		"2031\u201303\u201304": "2031-03-04", "4 August 2031 7pm": "2031-08-04",
		"Dienstag, 4. März 2031": "2031-03-04", "04. Mrz 31": "2031-03-04", "6. Dez. 2031": "2031-12-06",
		"martes, 4 de marzo de 2031": "2031-03-04", "04-ene-31": "2031-01-04", "mercoledì 4 giugno 2031": "2031-06-04",
		"4-mrt-31": "2031-03-04", "mar. 4 févr. 2031": "2031-02-04", "mar 4 mar 2031": "2031-03-04",

		"mar. 5 févr. 2031": "", "4 May June 2031": "",
		"Monday, 4 March 2031": "", "4 March": "", "March 2031": "", "31 April 2031": "", "4 March 1931": "",
		"47911": "", "040331": "", "4-6 March 2031": "", "4 jui 2031": "", "3/4/203": "", "20032031": "",
	} {
		got := ""
		if m, err := Parse(text, 0); err == nil {
			date, _ := m.Date("")
			got = date.String()
		}
		if got != want {
			t.Errorf("%q is %q, want %q", text, got, want)
		}
	}
}

func TestEveryDayInEverySpelling(t *testing.T) {
	dates := map[Order][]string{
		"": {
			"2006-01-02", "2006/1/2", "2006.01.02", "20060102", "2 January 2006", "2-Jan-06", "Jan 2, 2006",
			"Monday, January 2, 2006", "Mon 2 Jan 2006", "2. Jan. 2006", "2006-Jan-02",
		},
		DayFirst:   {"02/01/2006", "2.1.06", "02-01-06", "2. 1. 2006", "Mon 02/01/2006"},
		MonthFirst: {"01/02/2006", "1/2/06", "01-02-2006"},
	}
	clocks := []string{"", " 15:04", "T15:04:05", ", 3:04 PM", " at 3:04pm", " 15:04:05.000 -0700", "T15:04-07:00"}

	rapid.Check(t, func(t *rapid.T) {
		zone := time.FixedZone("", rapid.IntRange(-48, 56).Draw(t, "quarters")*15*60)
		days, minutes := rapid.IntRange(1, 36525).Draw(t, "day"), rapid.IntRange(0, 1439).Draw(t, "minute")
		want := time.Date(2000, 1, days, 0, minutes, 0, 0, zone)
		clock := rapid.SampledFrom(clocks).Draw(t, "clock")

		for order, layouts := range dates {
			for _, layout := range layouts {
				text := want.Format(layout + clock)
				m, err := Parse(text, 0)
				date, _ := m.Date(order)

				wrongClock := clock != "" && m.Clock.TimeOfDay().String() != want.Format("15:04")
				wrongOffset := m.HasOffset && !Midnight(date).Add(m.Clock.Time-m.Offset).Equal(want)
				if err != nil || date.String() != want.Format(time.DateOnly) || wrongClock || wrongOffset {
					t.Fatalf("%q in the order %q is %s, %+v, %v", text, order, date, m, err)
				}
			}
		}
	})
}

// describe returns the dates and the settled times of a cell, or "" if it is refused.
func describe(text string, year int) string {
	span, err := ParseSpan(text, year)
	if err != nil {
		return ""
	}
	start, end, err := Settle(span.Start.Clock, span.End.Clock)
	if err != nil {
		return ""
	}

	first, _ := span.Start.Date(DayFirst)
	last, _ := span.End.Date(DayFirst)
	described := fmt.Sprint(first, " ", start.TimeOfDay(), " > ", last, " ", end.TimeOfDay())
	return strings.Join(strings.Fields(described), " ")
}

func TestRanges(t *testing.T) {
	for want, texts := range map[string][]string{
		"14:00 > 16:00": {"2pm - 4pm", "2-4pm", "14:00-16:00", "2:00 PM to 4:00", "de 14h à 16h", "14–16 Uhr", "2pm-4",
			"von 14.00 bis 16.00 Uhr", "2.00pm. End Time 4.00pm.", "14u - 16u", "2:00-4:00 p.m. EST"},
		"10:00 > 13:00": {"10h - 13h", "10:00-13:00", "10:00 -13:00", "10 - 1pm", "10:00 - 1:00"},
		"11:00 > 13:00": {"doors 10am, start 11:00-1pm", "10:30 for 11:00-1pm", "doors 10am-12pm, start 11:00-1pm"},
		"19:30 > 22:00": {"doors 7:00, start 7:30-10pm", "doors 7 p.m., start 7:30-10:00"},
		"12:00 > 14:00": {"12 - 2pm", "12noon - 2pm", "noon-2pm"},
		"21:00 > 01:00": {"9pm - 1am", "21:00-1:00", "9 PM - 1:00"},
		"21:00 > 00:00": {"9pm - midnight", "9pm - 12:00"},
		"20:00 >": {"8pm to late", "7:30pm for 8pm start.", "7:30pm for 8:00", "Doors 7pm, starts 8pm", "8pm ish",
			"8pm (Doors at 7:30pm)", "ab 20 Uhr", "20:00 - late", "20:00:00-05:00"},

		"2031-03-04 > 2031-03-06": {"4-6 March 2031", "March 4-6, 2031", "du 4 au 6 mars 2031", "4.-6.3.2031",
			"2031-03-04 - 2031-03-06", "2031-03-04/2031-03-06", "4 March - 6 March 2031", "04/03/2031 - 06/03/2031"},
		"2030-12-30 > 2031-01-02":             {"30 December - 2 January 2031"},
		"2031-03-04 10:00 > 12:00":            {"2031-03-04 10:00-12:00", "4 March 2031, 10am - 12pm"},
		"2031-03-04 09:00 > 2031-03-05 17:00": {"4 March 2031 09:00 to 5 March 2031 17:00"},
		"2031-03-04 19:00 >": {"2031-03-04 19:00-05:00", "2031-03-04T19:00-02:00", "Di, 4.3.2031 um 19.00 Uhr",
			"4 March 2031 - 19.00", "1930417200"},

		"": {"2pm and 5pm", "14:00/19:00", "7-9", "19:30 - 9:30", "Check ahead", "10-12 March", "March 10-12", "Friday"},
	} {
		for _, text := range texts {
			if got := describe(text, 0); got != want {
				t.Errorf("%q is %q, want %q", text, got, want)
			}
		}
	}
}

func TestAStartIsNearTheOpeningOfTheDoors(t *testing.T) {
	for text, want := range map[string]string{
		"doors 11pm, show 1:00":        "01:00 >",
		"doors 9pm, show 3:00":         "03:00 >",
		"doors 11pm, show 1am":         "01:00 >",
		"doors 10.30 p.m., show 01:00": "01:00 >",
		"11:30pm for 12:15":            "00:15 >",
		"doors 1130pm, show 1:00":      "01:00 >",
		"doors 11pm, show 1:00-3:00":   "01:00 > 03:00",
		"doors 11pm, show 11:30":       "23:30 >",
		"doors 12pm, show 12:30":       "12:30 >",
		"doors 12:30pm, show 1:00":     "13:00 >",
		"doors 1pm, show 9:00":         "21:00 >",
		"doors 730pm, show 8:00":       "20:00 >",
		"doors 6-8pm, show 7:30":       "19:30 >",
	} {
		if got := describe(text, 0); got != want {
			t.Errorf("%q is %q, want %q", text, got, want)
		}
	}
}

func TestYearCompletesDates(t *testing.T) {
	for text, want := range map[string]string{
		"4 March": "2031-03-04 >", "Tue, Mar 4 7pm": "2031-03-04 19:00 >", "4/3": "2031-03-04 >",
		"10-12 March": "2031-03-10 > 2031-03-12", "March 10-12": "2031-03-10 > 2031-03-12",
		"4 March 2032": "2032-03-04 >", "Monday 4 March": "", "29 February": "",
	} {
		if got := describe(text, 2031); got != want {
			t.Errorf("%q is %q, want %q", text, got, want)
		}
	}
}

func TestDurations(t *testing.T) {
	for text, want := range map[string]int{
		"90": 90, "90 min": 90, "1:30": 90, "01:30:00": 90, "1h30": 90, "1,5 Stunden": 90, "PT1H30M": 90,
		"1 hour and 30 minutes": 90, "2 days": 2880,

		"2": -1, "long": -1, "1 2": -1, "": -1, "99999 days": -1,
	} {
		got, err := ParseDuration(text, 0)
		if (err != nil) != (want < 0) || err == nil && got != time.Duration(want)*time.Minute {
			t.Errorf("%q is %v, %v; want %d minutes", text, got, err, want)
		}
	}
}

// FuzzSpan checks that a cell is refused or has values in their ranges, which are read again.
func FuzzSpan(f *testing.F) {
	for _, seed := range []string{"7:00 p.m.", "Tue, 4th March 31 19h +01:00", "4-6 March", "7 - 9pm", "1h30"} {
		f.Add(seed)
	}

	f.Fuzz(func(t *testing.T, text string) {
		if length, err := ParseDuration(text, 0); err == nil && length < 0 {
			t.Errorf("it lasts %v", length)
		}

		span, err := ParseSpan(text, 2031)
		if err != nil {
			return
		}
		for _, m := range []Moment{span.Start, span.End} {
			if m.Clock.Time < 0 || m.Clock.Time > Day || m.Offset.Abs() >= 15*time.Hour {
				t.Errorf("%+v", m)
			}

			canonical := fmt.Sprint(m.dayFirst, " ", m.Clock.TimeOfDay())
			again, err := Parse(canonical, 0)
			if m.dayFirst.Valid() && (err != nil || again.dayFirst != m.dayFirst) {
				t.Errorf("%q is %+v, %v", canonical, again, err)
			}
		}
	})
}

// TestYearIsAskedForOnlyWhereItHelps covers the cells that look both like one date and like a range.
func TestYearIsAskedForOnlyWhereItHelps(t *testing.T) {
	for text, want := range map[string]error{
		"2031-02-29":       ErrNoSuchDay,
		"2031-09-31 19:00": ErrNoSuchDay,
		"2031-13-01":       ErrNoSuchDay,
		"1999-09-03":       ErrNoSuchDay,
		"2131-01-01":       ErrNoSuchDay,
		"31-09-31":         ErrNoSuchDay,
		"4.-6.3.":          ErrNoYear,
		"4-6 March":        ErrNoYear,
	} {
		if _, err := ParseSpan(text, 0); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", text, err, want)
		}
	}
}
