package fsm

import (
	"reflect"
	"slices"
	"testing"

	"dems"
	"dems/cluster"
)

func TestDrawingStaysWithItsPlaces(t *testing.T) {
	s := newHallTill(t)
	first := &dems.Drawing{Positions: []dems.Point{{0, 0}, {-25, 0}}}
	second := &dems.Drawing{Positions: first.Positions, Categories: map[string]dems.CategoryStyle{"a": {Label: "A"}, "b": {}}}
	put := func(code dems.Code, places string, drawing, want *dems.Drawing) {
		t.Helper()
		command := s.plan("TOR:main", dems.PlanRow{Places: places})
		command.Plan.Drawing = drawing
		s.step(code, command)

		lines := slices.Collect(s.machine.Picture().Export(dems.City{}))
		at := slices.IndexFunc(lines, func(line dems.ExportLine) bool { return line.Plan != nil })
		if got := lines[at].Plan.Drawing; !reflect.DeepEqual(got, want) {
			t.Fatalf("the drawing is %+v, want %+v", got, want)
		}
	}

	s.raiseTo(cluster.Level5, 1)
	put(dems.OK, "1-2", nil, nil)
	put(dems.UpgradeRequired, "1-2", first, nil)

	s.raiseTo(cluster.Level6, 1)
	put(dems.OK, "1-2", first, first)
	put(dems.MalformedRequest, "1-3", second, first)
	put(dems.OK, "1 | 2", nil, first)
	put(dems.OK, "2,1", nil, nil)

	details := titledOn("Hamlet", "2031-01-15")
	details.Plan = "TOR:main"
	s.ok(s.event("hamlet", 2, details), s.order("ann/a", 0, "hamlet*1"))
	put(dems.OK, "2,1", first, first)
	put(dems.OK, "2,1", second, second)
	put(dems.OK, "2,1", nil, second)
	put(dems.PlanInUse, "1-2", first, second)
	put(dems.OK, "2,1", &dems.Drawing{}, nil)
}
