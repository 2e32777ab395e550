package domain

import (
	"fmt"
	"strings"
	"testing"

	"dems"
	"dems/test/draw"
)

func TestMistakesOfADrawingAreNamed(t *testing.T) {
	ending := func(last string) string { return `{"positions":[[0,0],[9,0]` + last + `]}` }
	with := func(member string) string { return `{"positions":[[0,0],[9,0],[18,0]],` + member + `}` }
	shapes := func(count int, shape string) string {
		return with(`"shapes":[` + strings.Repeat(shape+",", count-1) + shape + `]`)
	}
	polygon := `{"kind":"polygon","points":[` + strings.Repeat("[999999,999999],", 999) + `[0,0]]}`

	for _, e := range [][2]string{
		{ending(""), "has 2 positions, but the rows have 3 seats"},
		{ending(",[1,1],[2,2]"), "has 4 positions"},
		{ending(",[1,null]"), `"/positions/2/1"`},
		{ending(",[1e999,0]"), `"/positions/2/0"`},
		{ending(`,["NaN",0]`), `"/positions/2/0"`},
		{ending(",[0.5,0]"), "whole numbers"},
		{ending(",[1]"), "a position must be [x,y]"},
		{ending(",[0,-1000001]"), "Position 3 of the drawing is out of range"},
		{`{}`, "one position for each seat"},
		{`[]`, "one position for each seat"},
		{with(`"svg":""`), `unknown field at "/svg"`},
		{with(`"categories":{"stalls":{"color":"url(#a)"}}`), `Category "stalls" of the drawing: a colour`},
		{shapes(1, `{"kind":"image"}`), "Shape 1 of the drawing: kind must be"},
		{shapes(1, `{"kind":"ellipse","width":5}`), "a width and a height"},
		{shapes(1, `{"kind":"text","height":5,"text":"a\nb"}`), "without line breaks"},
		{shapes(dems.MaxShapes+1, `{}`), "at most 1000 shapes"},
		{shapes(300_000, `{}`), "at most 1000 shapes"},
		{shapes(70, polygon), "together exceed 1 MiB"},
	} {
		request := draw.ExampleRequest(dems.PutPlan)
		request.Drawing = e[0]
		_, err := draw.Cities.Parse(request)
		if dems.CodeOf(err) != dems.MalformedRequest || !strings.Contains(fmt.Sprint(err), e[1]) {
			t.Errorf("%.100s gives %v, want %s", e[0], err, e[1])
		}
	}
}
