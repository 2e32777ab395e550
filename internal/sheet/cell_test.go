package sheet

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"pgregory.net/rapid"

	"dems"
)

func TestCounts(t *testing.T) {
	for text, want := range map[string]uint32{
		"30": 30, "030": 30, "+30": 30, "30.0": 30, "30,00": 30, "30.0000": 30, "1,200": 1200, "1,200.00": 1200,
		"1 200": 1200, "1\u202f200,0": 1200, "1'200": 1200, "1.200,00": 1200, "1.000.000": 1e6, "1.2E+03": 1200,

		"0": 0, "-3": 0, "30.5": 0, "1,20": 0, "12,00,0": 0, "0,200": 0, "1.200": 0, "30.000": 0, "1000001": 0,
		"4294967297": 0, "1.25e1": 0, "30%": 0, "$30": 0, "30 or 40": 0, "NaN": 0, "0x1e": 0,
	} {
		got, err := ParseCapacity(text)
		if got != want || (err == nil) != (want != 0) {
			t.Errorf("%q is %d, %v; want %d", text, got, err, want)
		}
	}
}

func TestTimesOfDay(t *testing.T) {
	for text, want := range map[string]string{
		"19:00": "19:00", "9:05": "09:05", "19:00:00.000": "19:00", "19.30": "19:30", "19h": "19:00",
		"7:00 PM": "19:00", "7pm": "19:00", "7:00\u202fp.m.": "19:00", "12:00 AM": "00:00", "12:30 pm": "12:30",
		"19 h 30": "19:30", "Noon": "12:00", "19:30 Uhr": "19:30",

		"7": "", "1900": "", "19.3": "", "0.25": "", "25:00": "", "19:60": "", "19:00 am": "", "7-9 pm": "", "": "",
	} {
		got := ""
		if clock, err := parseClock(simplify(text)); err == nil {
			got = timeOfDay(clock).String()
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
		if m, err := parseMoment(text); err == nil {
			date, _ := m.date("")
			got = date.String()
		}
		if got != want {
			t.Errorf("%q is %q, want %q", text, got, want)
		}
	}
}

func TestEveryDayInEverySpelling(t *testing.T) {
	dates := map[DateOrder][]string{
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
				m, err := parseMoment(text)
				date, _ := m.date(order)

				wrongClock := clock != "" && timeOfDay(m.clock).String() != want.Format("15:04")
				wrongOffset := m.hasOffset && !day(date).Add(m.clock-m.offset).Equal(want)
				if err != nil || date.String() != want.Format(time.DateOnly) || wrongClock || wrongOffset {
					t.Fatalf("%q in the order %q is %s, %+v, %v", text, order, date, m, err)
				}
			}
		}
	})
}

// FuzzCell checks that each parser refuses a cell or returns a value in its range, which it reads again.
func FuzzCell(f *testing.F) {
	for _, seed := range []string{"1,200.0", "1.2E3", "7:00 p.m.", "Tue, 4th March 31 19h +01:00", "47911.79"} {
		f.Add(seed)
	}

	f.Fuzz(func(t *testing.T, text string) {
		if seats, err := ParseCapacity(text); err == nil && (seats < 1 || seats > dems.MaxCapacity) {
			t.Errorf("%d seats", seats)
		}

		if spelled, ok := spellSerial(text, false); ok {
			serial, _ := strconv.ParseFloat(text, 64)
			if _, err := parseMoment(spelled); err != nil && serial >= 36526 && serial < 73050 {
				t.Errorf("%q: %v", spelled, err)
			}
		}

		m, err := parseMoment(text)
		if err != nil {
			return
		}
		if !m.hasDate() && !m.hasClock || m.clock < 0 || m.clock > 24*time.Hour || m.offset.Abs() >= 15*time.Hour {
			t.Errorf("%+v", m)
		}

		canonical := fmt.Sprint(m.dayFirst, " ", timeOfDay(m.clock))
		if again, err := parseMoment(canonical); err != nil || again.dayFirst != m.dayFirst {
			t.Errorf("%q is %+v, %v", canonical, again, err)
		}
	})
}
