package domain

import (
	"fmt"
	"strings"
	"testing"

	"dems"
	"dems/test/draw"
)

// A drawing says where the seats of a seating plan are on the seat map. The example request's plan has three seats.
func TestMistakesOfADrawingAreNamed(t *testing.T) {
	twoPositionsAnd := func(last string) string { return `{"positions":[[0,0],[9,0]` + last + `]}` }
	withField := func(member string) string { return `{"positions":[[0,0],[9,0],[18,0]],` + member + `}` }
	shapes := func(count int, shape string) string {
		return withField(`"shapes":[` + strings.Repeat(shape+",", count-1) + shape + `]`)
	}
	// It has 1000 points with the longest coordinates, so that 70 of them exceed the limit on a plan's size.
	polygon := `{"kind":"polygon","points":[` + strings.Repeat("[999999,999999],", 999) + `[0,0]]}`

	for _, test := range []struct{ drawing, want string }{
		{twoPositionsAnd(""), "has 2 positions, but the rows have 3 seats"},
		{twoPositionsAnd(",[1,1],[2,2]"), "has 4 positions"},
		{twoPositionsAnd(",[1,null]"), `"/positions/2/1"`}, // a JSON pointer: the third position's y
		{twoPositionsAnd(",[1e999,0]"), `"/positions/2/0"`},
		{twoPositionsAnd(`,["NaN",0]`), `"/positions/2/0"`},
		{twoPositionsAnd(",[0.5,0]"), "whole numbers"},
		{twoPositionsAnd(",[1]"), "a position must be [x,y]"},
		{twoPositionsAnd(",[0,-1000001]"), "Position 3 of the drawing is out of range"}, // beyond dems.MaxCoordinate
		{`{}`, "one position for each seat"},
		{`[]`, "one position for each seat"},
		{withField(`"svg":""`), `unknown field at "/svg"`},
		{withField(`"categories":{"stalls":{"color":"url(#a)"}}`), `Category "stalls" of the drawing: a colour`},
		{shapes(1, `{"kind":"image"}`), "Shape 1 of the drawing: kind must be"},
		{shapes(1, `{"kind":"ellipse","width":5}`), "a width and a height"},
		{shapes(1, `{"kind":"text","height":5,"text":"a\nb"}`), "without line breaks"},
		{shapes(dems.MaxShapes+1, `{}`), "at most 1000 shapes"},
		{shapes(300_000, `{}`), "at most 1000 shapes"}, // far too many get the same error
		{shapes(70, polygon), "together exceed 1 MiB"},
	} {
		request := draw.ExampleRequest(dems.PutPlan)
		request.Drawing = test.drawing
		_, err := draw.Cities.Parse(request)
		if dems.CodeOf(err) != dems.MalformedRequest || !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%.100s gives %v, want %s", test.drawing, err, test.want)
		}
	}
}
