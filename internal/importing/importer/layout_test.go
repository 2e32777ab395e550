package importer

import (
	"testing"

	"dems"
	"dems/internal/seating"
)

func TestRangeIsReadNoFurtherThanABookingGoes(t *testing.T) {
	plan, err := seating.Compile([]seating.Line{{Section: "Stalls", Row: "A", Places: "1-500"}})
	if err != nil {
		t.Fatal(err)
	}
	l := &layout{Plan: plan}

	for places, want := range map[dems.PlaceList]uint32{
		"stalls/a/3-1":            3,
		"Stalls/A/499-99999":      0,
		"Stalls/A/1-999999999999": dems.MaxSeats + 1,
		"stalls/a/1-999999999999": dems.MaxSeats + 1,
	} {
		item := dems.Item{Places: places}
		if unknown := l.complete(&item); item.Seats != want || (unknown != "") != (want == 0) {
			t.Errorf("%s: %d seats, want %d; unknown: %q", places, item.Seats, want, unknown)
		}
	}
}
