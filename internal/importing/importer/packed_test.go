package importer

import (
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"dems"
	"dems/test/draw"
)

func TestPackedEventKeepsEveryDetail(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		details := draw.Details(t)
		details.Description += strings.Repeat("x", rapid.IntRange(0, 20_000).Draw(t, "beyond the limit"))

		view := dems.EventView{Key: ownSeminar("hamlet"), Capacity: 9, Booked: 2, Held: 1, Details: &details}
		if got := pack(view).view(); !reflect.DeepEqual(got, view) {
			t.Fatalf("got %+v, want %+v", got.Body(), view.Body())
		}
	})
}

func ownSeminar(name string) dems.EventKey {
	return dems.EventKey{Type: dems.Seminar, ID: dems.EventID{City: dems.City{'T', 'O', 'R'}, Name: name}}
}
