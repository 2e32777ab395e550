package ending

import (
	"fmt"
	"testing"
	"time"

	"dems"
)

func clock(text string) dems.TimeOfDay {
	parsed, _ := dems.ParseTimeOfDay(text)
	return parsed
}

func day(text string) dems.Date {
	parsed, _ := dems.ParseDate(text)
	return parsed
}

func TestOneEnd(t *testing.T) {
	for name, test := range map[string]struct{ start, end, endDate, wantEnd, wantLastDay string }{
		"a matinee":                     {"14:00", "16:00", "", "2031-05-31 16:00", "2031-05-31"},
		"until midnight":                {"20:00", "00:00", "", "2031-06-01 00:00", "2031-05-31"},
		"until midnight, with its date": {"20:00", "00:00", "2031-06-01", "2031-06-01 00:00", "2031-05-31"},
		"a minute past midnight":        {"20:00", "00:01", "", "2031-06-01 00:01", "2031-06-01"},
		"overnight, with its morning":   {"22:00", "03:00", "2031-06-01", "2031-06-01 03:00", "2031-06-01"},
		"overnight, with its evening":   {"22:00", "03:00", "2031-05-31", "2031-06-01 03:00", "2031-06-01"},
		"24 hours":                      {"10:00", "10:00", "", "2031-06-01 10:00", "2031-06-01"},
		"24 hours from midnight":        {"00:00", "00:00", "", "2031-06-01 00:00", "2031-05-31"},
		"a festival":                    {"18:00", "16:00", "2031-06-02", "2031-06-02 16:00", "2031-06-02"},
		"a conference":                  {"09:00", "16:00", "2031-06-02", "2031-06-02 16:00", "2031-06-02"},
		"no times":                      {"", "", "", "2031-06-01 00:00", "2031-05-31"},
		"no end":                        {"22:00", "", "2031-06-02", "2031-06-03 00:00", "2031-06-02"},
		"no start":                      {"", "00:00", "2031-06-02", "2031-06-03 00:00", "2031-06-02"},
	} {
		for _, text := range []string{"TORE310531", "TOR:gala"} {
			id, _ := dems.ParseEventID(text)
			details := &dems.Details{StartTime: clock(test.start), EndTime: clock(test.end), EndDate: day(test.endDate)}
			if id.IsOwn() {
				details.Date = day("2031-05-31")
			}

			rule := RuleAt(uint8(9))
			end, lastDay := rule.LocalEnd(id, details), rule.LastDay(id, details)
			if got := end.Format("2006-01-02 15:04"); got != test.wantEnd || lastDay != day(test.wantLastDay) {
				t.Errorf("%s, %s: the end is %s and the last day %s; want %s and %s",
					name, id, got, lastDay, test.wantEnd, test.wantLastDay)
			}

			lastRunning := end.Add(12*time.Hour - time.Millisecond) // in UTC-12
			if rule.IsOver(id, details, lastRunning) || !rule.IsOver(id, details, lastRunning.AddDate(0, 0, 1)) {
				t.Errorf("%s, %s: it is over from %s, and ends at %s", name, id, rule.OverAt(id, details), end)
			}
		}
	}
}

// Entries of levels 1 to 8 are replayed with this rule, so its results must never change.
func TestRuleBelowOneEnd(t *testing.T) {
	for _, test := range []struct{ id, date, endDate, start, end, wantEnd, wantLastDay string }{
		{"TOR:a", "2031-12-31", "", "22:00", "02:00", "2032-01-01 02:00", "2032-01-01"},
		{"TOR:a", "2031-12-31", "", "22:00", "00:00", "2032-01-01 00:00", "2031-12-31"},
		{"TOR:a", "2031-12-31", "", "10:00", "10:00", "2032-01-01 10:00", "2031-12-31"},
		{"TOR:a", "2031-12-31", "", "", "02:00", "2032-01-01 00:00", "2031-12-31"},
		{"TOR:a", "2031-12-31", "2031-12-31", "22:00", "02:00", "2032-01-01 02:00", "2031-12-31"},
		{"TOR:a", "2031-12-30", "2031-12-31", "22:00", "02:00", "2032-01-01 02:00", "2031-12-31"},
		{"TOR:a", "2031-12-30", "2031-12-31", "22:00", "00:00", "2032-01-01 00:00", "2031-12-31"},
		{"TOR:a", "2099-12-31", "", "22:00", "02:00", "2100-01-01 02:00", "2099-12-31"},
		{"TORE311231", "", "", "22:00", "02:00", "2032-01-01 02:00", "2031-12-31"},
		{"TORE311231", "", "2032-01-05", "", "", "2032-01-06 00:00", "2032-01-05"},
	} {
		id, _ := dems.ParseEventID(test.id)
		details := &dems.Details{Date: day(test.date), EndDate: day(test.endDate), StartTime: clock(test.start), EndTime: clock(test.end)}

		rule := RuleAt(uint8(8))
		end, lastDay := rule.LocalEnd(id, details).Format("2006-01-02 15:04"), rule.LastDay(id, details)
		if end != test.wantEnd || lastDay != day(test.wantLastDay) {
			t.Errorf("%+v: the end is %s and the last day %s", test, end, lastDay)
		}
	}
}

func TestLastNightOfTheCenturyIsNotOverWhileItRuns(t *testing.T) {
	id, _ := dems.ParseEventID("TORE311299")
	details := &dems.Details{StartTime: clock("19:00"), EndTime: clock("09:00")}
	if got, want := RuleAt(uint8(9)).OverAt(id, details), time.Date(2100, 1, 2, 12, 0, 0, 0, time.UTC); !got.Equal(want) {
		t.Errorf("it is over from %s, want %s", got, want)
	}
}

// BenchmarkRule measures what a booking asks of the rule when closeAtEnd and closeWhenOver are both on.
func BenchmarkRule(b *testing.B) {
	id, _ := dems.ParseEventID("TOR:gala")
	for name, end := range map[string]string{"evening": "22:00", "overnight": "03:00"} {
		details := &dems.Details{Date: day("2031-05-31"), StartTime: clock("19:00"), EndTime: clock(end)}
		for _, level := range []uint8{8, 9} {
			b.Run(fmt.Sprintf("%s/level=%d", name, level), func(b *testing.B) {
				b.ReportAllocs()
				rule := RuleAt(level)
				for b.Loop() {
					rule.LastDay(id, details)
					rule.LocalEnd(id, details)
				}
			})
		}
	}
}
