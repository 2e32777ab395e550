package fsm

import (
	"reflect"
	"slices"
	"testing"

	"dems"
	"dems/cluster"
)

// A drawing has a position for each seat of a plan. An upload without a drawing keeps the old one, as long as the plan
// has the same seats in the same order.
func TestDrawingStaysWithItsPlaces(t *testing.T) {
	s := level4Scenario(t)
	first := &dems.Drawing{Positions: []dems.Point{{0, 0}, {-25, 0}}}
	second := &dems.Drawing{Positions: first.Positions, Categories: map[string]dems.CategoryStyle{"a": {Label: "A"}, "b": {}}}
	// put sends the plan with places and drawing. It expects the result code, and that the plan then has the drawing want.
	put := func(code dems.Code, places string, drawing, want *dems.Drawing) {
		t.Helper()
		command := s.plan("TOR:main", dems.PlanRow{Places: places})
		command.Plan.Drawing = drawing
		s.wantCode(code, command)

		lines := slices.Collect(s.machine.Picture().Export(allCities))
		at := slices.IndexFunc(lines, func(line dems.ExportLine) bool { return line.Plan != nil })
		if got := lines[at].Plan.Drawing; !reflect.DeepEqual(got, want) {
			t.Fatalf("the drawing is %+v, want %+v", got, want)
		}
	}

	s.raiseTo(cluster.Level5)
	put(dems.OK, "1-2", nil, nil)
	put(dems.UpgradeRequired, "1-2", first, nil) // drawings need level 6

	s.raiseTo(cluster.Level6)
	put(dems.OK, "1-2", first, first)
	put(dems.MalformedRequest, "1-3", second, first) // two positions for three seats
	put(dems.OK, "1 | 2", nil, first)                // the same seats, with an aisle
	put(dems.OK, "2,1", nil, nil)                    // another order

	// Once an event uses the plan, its drawing can still change, but its seats can't.
	details := titledOn("Hamlet", "2031-01-15")
	details.Plan = "TOR:main"
	s.ok(s.event("hamlet", 2, details), s.bookOrder("ann/a", "hamlet*1"))
	put(dems.OK, "2,1", first, first)
	put(dems.OK, "2,1", second, second)
	put(dems.OK, "2,1", nil, second)
	put(dems.PlanInUse, "1-2", first, second)
	put(dems.OK, "2,1", &dems.Drawing{}, nil) // an empty drawing removes it
}
