package planfile

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"dems"
)

// turned returns p after some quarter turns around the origin.
func turned(p point, quarters int) point {
	for range quarters {
		p = point{-p.Y, p.X}
	}
	return p
}

// standOf returns rows that face the origin from below, and are then turned. Each has 1-3 | 4-7 from its guests' left.
func standOf(t *rapid.T, quarters int, names ...string) (rows []string) {
	bend := rapid.SampledFrom([]float64{0, 0.002}).Draw(t, "bend")
	for depth, name := range names {
		var seats []string
		for i, x := range []float64{-100, -75, -50, 25, 50, 75, 100} {
			at := turned(point{x, math.Round(200 + 30*float64(depth) - bend*x*x)}, quarters)
			seats = append(seats, fmt.Sprint(i+1, at.X, at.Y))
		}
		rows = append(rows, rowOf(fmt.Sprintf("%q", name), rapid.Permutation(seats).Draw(t, "seats")...))
	}
	return rapid.Permutation(rows).Draw(t, "rows")
}

func withAreas(file, areas string) string { return strings.Replace(file, `{"shape":"text"}`, areas, 1) }

func TestHallIsTheSameInAnyDirection(outer *testing.T) {
	const stage = `{"shape":"text","text":{"text":"B Ü H N E"}}`
	hall := func(names ...string) string { return "Pit/" + strings.Join(names, "/1-3 | 4-7; Pit/") + "/1-3 | 4-7" }

	rapid.Check(outer, func(t *rapid.T) {
		for quarters, side := range []string{"top", "right", "bottom", "left"} {
			expectHall(outer, pitOf(standOf(t, quarters, "9", "10", "11")...), hall("9", "10", "11"))
			expectHall(outer, withAreas(pitOf(standOf(t, quarters, "C", "B", "A")...), stage), hall("C", "B", "A"))

			nameless := pitOf(standOf(t, quarters, "Oak", "Ash", "Yew")...)
			expectHall(outer, nameless, hall("Oak", "Ash", "Yew"), "front="+side)

			tiers := planOf(zoneOf("Pit", point{}, standOf(t, quarters, "A")...), zoneOf("Box", turned(point{0, 90}, quarters), standOf(t, quarters, "A")...))
			expectHall(outer, tiers, hall("A")+"; Box/A/1-3 | 4-7", "front="+side)
			for _, file := range []string{nameless, tiers} {
				expectFrontAsked(outer, file)
			}

			var stands []string
			for i, names := range [][]string{{"AA", "BB"}, {"A", "B"}, {"AAA", "BBB"}} {
				stands = append(stands, standOf(t, quarters+i, names...)...)
			}
			court := hall("A", "AA", "AAA", "B", "BB", "BBB")
			expectHall(outer, withAreas(pitOf(stands...), stage), court)
			expectHall(outer, pitOf(stands...), "--front middle; "+court)
		}
	})
}

// TestRowAlongThreeWalls has corners at which a whole side lies between two neighbours, from the left and from the top.
func TestRowAlongThreeWalls(outer *testing.T) {
	rapid.Check(outer, func(t *rapid.T) {
		side, back := rapid.IntRange(2, 40).Draw(t, "side"), rapid.IntRange(2, 40).Draw(t, "back")
		var along []point
		for i := range side {
			along = append(along, point{-17, -17 - 25*float64(side-1-i)})
		}
		for i := range back {
			along = append(along, point{25 * float64(i), 0})
		}
		for i := range side {
			along = append(along, point{25*float64(back-1) + 17, -17 - 25*float64(i)})
		}

		for quarters, front := range []string{"top", "right", "bottom", "left"} {
			var seats []string
			for i, at := range along {
				seats = append(seats, fmt.Sprint(i+1, turned(at, quarters).X, turned(at, quarters).Y))
			}
			file := pretixOf(`"A"`, rapid.Permutation(seats).Draw(t, "seats")...)
			expectHall(outer, file, fmt.Sprint("Pit/A/1-", len(along)), "front="+front)
		}
	})
}

func TestHorseshoeWithoutAStage(t *testing.T) {
	const hall = "Pit/A/1-20; Pit/B/1-20; Pit/C/1-20"
	for _, degrees := range []float64{120, 180, 190, 220, 300} {
		for quarters, front := range []string{"top", "right", "bottom", "left"} {
			var rows []string
			for depth, name := range []string{`"A"`, `"B"`, `"C"`} {
				var seats []string
				for i := range 20 {
					x, y := math.Sincos((float64(i)/19 - 0.5) * degrees * math.Pi / 180)
					at := turned(point{x, y}.times(150+30*float64(depth)), quarters)
					seats = append(seats, fmt.Sprint(i+1, at.X, at.Y))
				}
				rows = append(rows, rowOf(name, seats...))
			}

			expectHall(t, pitOf(rows...), hall)
			expectHall(t, pitOf(rows...), hall, "front="+front)
		}
	}
}

func TestStageBehindRowOneIsAQuestion(t *testing.T) {
	plain := pitOf(rowOf(`"1"`, "1 0 0", "2 25 0", "3 50 0"), rowOf(`"2"`, "1 0 30", "2 25 30", "3 50 30"))
	textAt := func(y int, text string) string {
		return fmt.Sprintf(`{"shape":"text","position":{"x":25,"y":%d},"text":{"text":%q}}`, y, text)
	}

	for _, text := range []string{"Stage area", "Bühne / Stage", "Bühne 8 x 4 m", "La scène", "▼ STAGE ▼"} {
		expectHall(t, withAreas(plain, textAt(100, text)), "--front bottom; Pit/2/3-1; Pit/1/3-1")
		expectHall(t, withAreas(plain, textAt(-100, text)), "Pit/1/1-3; Pit/2/1-3")
	}
	expectFrontAsked(t, withAreas(plain, textAt(100, "Stage")+","+textAt(130, "Screen")))
	expectHall(t, withAreas(plain, textAt(100, "Field Street")+","+textAt(-100, "Stage area")), "--front top; Pit/1/1-3; Pit/2/1-3")
	for _, text := range []string{"Stage doors", "Food court"} {
		expectHall(t, withAreas(plain, textAt(100, text)), "Pit/1/1-3; Pit/2/1-3")
	}
	expectWords(t, withAreas(plain, textAt(100, "Backstage")), "row 1 or A is taken as the front")

	reading, err := readFile(withAreas(plain, textAt(100, "Stage area")))
	if err != nil {
		t.Fatal(err)
	}
	if question := fmt.Sprint(reading.Problems.Lines(nil)); !strings.Contains(question, `"Stage area" stands behind the first row`) {
		t.Errorf("the question does not name the text: %s", question)
	}
}

func expectFrontAsked(t *testing.T, file string, flags ...string) {
	t.Helper()
	if advice, err := advised(file, flags...); err != nil || len(advice.Flags) != 1 || advice.Flags[0].Name != FlagFront {
		t.Errorf("nothing shows the front of %.200q, and the advice is %v, %v", file, advice, err)
	}
}

func TestTableIsTheSameInAnyDirection(t *testing.T) {
	const hall, measured = "/A/1-3 | 4,5; /B/1-3 | 4,5", "column=x=position"
	table := func(move func(point) point) string {
		file := "row,seat,x,y"
		for y, row := range []string{"A", "B"} {
			for i, x := range []float64{0, 1, 2, 5, 6} {
				at := move(point{x, float64(y)}).plus(point{20, 20})
				file += fmt.Sprintf("\n%s,%d,%v,%v", row, i+1, at.X, at.Y)
			}
		}
		return file
	}

	for quarters, side := range []string{"top", "right", "bottom", "left"} {
		file := table(func(p point) point { return turned(p, quarters) })
		expectHall(t, file, hall, measured, "front="+side)
		if side == "top" {
			expectHall(t, file, hall, measured)
		} else {
			expectHall(t, file, "--front "+side+"; "+hall, measured)
		}
	}

	upwards := table(func(p point) point { return point{p.X, -p.Y} })
	expectFrontAsked(t, upwards, measured)
	expectHall(t, upwards, hall, measured, "column=y=ignore")
	expectWords(t, "row,seat,x,y\nA,1,1,50\nA,2,2,\nA,3,3,50", "a number that increases downwards", measured)
	expectHall(t, "row,seat,x,y\nA,1,2,A\nA,2,1,A\nB,1,1,B", "/A/2,1; /B/1", measured)
	expectHall(t, "row,seats,x,y\nA,1-9,0,0\nA,10-18,9,1", "/A/1-18", measured)
	expectWords(t, "row,seat\nA,1", "--front needs the x and y", "front=top")
}

func TestDrawingOfPretix(t *testing.T) {
	const stage = `{"shape":"rectangle","color":"#EEE","border_color":"url(x)","rotation":90,"position":{"x":20,"y":100},
		"rectangle":{"width":40,"height":10},"text":{"text":"Stage","position":{"x":20,"y":5}}}`
	plain := planOf(zoneOf("Pit", point{1000, 0}, rowOf(`"A"`, "1 0 0 Front <b>", "2 25.4 0 Front <b>")))
	plain = strings.Replace(plain, `"categories":[]`, `"categories":[{"name":"Front <b>","color":"#F00"},{"name":"Unused"}]`, 1)

	advice, err := advised(withAreas(plain, stage+`,{"shape":"circle","circle":{"radius":4}}`))
	if err != nil {
		t.Fatal(err)
	}
	want := &dems.Drawing{
		Positions: []dems.Point{{1025, 0}, {1000, 0}},
		Shapes: []dems.Shape{
			{Kind: "rectangle", At: dems.Point{1015, 120}, Width: 40, Height: 10, Rotation: 90, Color: "#eeeeee"},
			{Kind: "text", At: dems.Point{1015, 120}, Height: 16, Rotation: 90, Text: "Stage"},
			{Kind: "ellipse", At: dems.Point{1000, 0}, Width: 8, Height: 8},
		},
		Categories: map[string]dems.CategoryStyle{"front-b": {Label: "Front <b>", Color: "#ff0000"}},
	}
	if got := advice.Forecast.Plan.Drawing; !reflect.DeepEqual(got, want) {
		t.Errorf("the drawing is %+v", got)
	}

	crowded := withAreas(plain, strings.Repeat(stage+",", dems.MaxShapes)+stage)
	expectWords(t, crowded, "at most 1000 shapes")
	expectHall(t, crowded, "--skip-invalid; Pit/A/1,2 front-b")
	expectWords(t, withAreas(pretixOf(`"A"`, "1 0 0", "2 1e308 0", "3 -1e308 1e308"), stage), "out of range")

	for _, number := range []string{`"y":100`, `"y":5`, `"width":40`} {
		name, _, _ := strings.Cut(number, ":")
		expectWords(t, withAreas(plain, strings.Replace(stage, number, name+":null", 1)), name+" has a value of the wrong kind")
	}
	expectHall(t, withAreas(plain, strings.Replace(stage, `"rotation":90`, `"rotation":null`, 1)), "Pit/A/2,1 front-b")
}

func TestTwoNumberingsAreAQuestion(t *testing.T) {
	const grid = "seat_id,seat_row,seat_col\nCCC-101,CCC,7\nCCC-102,CCC,8\nCCC-103,CCC,9"
	expectHall(t, grid, "--column 'seat_id=place'; /CCC/CCC-101,CCC-102,CCC-103")
	expectHall(t, grid, "/CCC/7-9", "column=seat_id=ignore")
	expectHall(t, "seat_id,row,col\nA-01,A,1\nA-02,A,2\nA-03,A,3", "/A/1-3")
}

func TestSeriesIsNotTakenForARange(t *testing.T) {
	for _, list := range []string{
		"1,3,5...15", "2 4 6 … 16", "1, 3, ..., 15", "15;13 to 1", "1,4,7..19", "A,C...K", "W1,W3...W9", "1,3,5 etc.",
		"1,3,5,. . .,15", "1,3,5,-,15",
	} {
		expectWords(t, "row,seats\nA,1-4\nB,\""+list+`"`, errSeries.Error())
	}
	expectHall(t, "row,seats\nA,\"1,2,3...9\"\nB,\"1..4, 6..9\"", "/A/1-9; /B/1-4,6-9")
}
