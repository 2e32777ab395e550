package sheet

import (
	"strconv"
	"testing"

	"dems"
	"dems/internal/importing/sheet/when"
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

// FuzzCell checks that each parser refuses a cell or returns a value in its range.
func FuzzCell(f *testing.F) {
	for _, seed := range []string{"1,200.0", "1.2E3", "47911.79"} {
		f.Add(seed)
	}

	f.Fuzz(func(t *testing.T, text string) {
		if seats, err := ParseCapacity(text); err == nil && (seats < 1 || seats > dems.MaxCapacity) {
			t.Errorf("%d seats", seats)
		}

		if spelled, ok := spellSerial(text, false); ok {
			serial, _ := strconv.ParseFloat(text, 64)
			if _, err := when.Parse(spelled, 0); err != nil && serial >= 36526 && serial < 73050 {
				t.Errorf("%q: %v", spelled, err)
			}
		}
	})
}
