package planfile

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"
	"pgregory.net/rapid"

	"dems"
)

func TestUnreadPositionsThatGiveAnotherHallAreAQuestion(t *testing.T) {
	const sides = "\nA;1;2,5\nA;3;2\nA;5;1,5\nA;2;4,5\nA;4;5\nA;6;5,5"
	for _, heading := range []string{"x", "X (m)", "x_coordinate", "Position", "col", "Abstand"} {
		advice, err := advised("row;seat;" + heading + sides)
		if err != nil || len(advice.Flags) != 1 || Draw(advice.Forecast.Layout, "") != "  A  5 3 1 | 2 4 6\n" {
			t.Errorf("%s gives %+v, %v", heading, advice, err)
		}
	}

	for _, e := range [][2]string{
		{"row;seat;x\nA;3;0,5\nA;1;1,5\nA;2;4,5\nA;4;5,5", "--column 'x=position'; /A/3,1 | 2,4"},
		{"section,row,seat,x\nL,A,1,2\nL,A,3,1\nR,A,2,5\nR,A,4,6", "--column 'x=position'; L/A/3,1; R/A/2,4"},
		{"row,seat,x\nA,1,(1)\nA,3,2-\nA,2,0", "--column 'x=position'; /A/3,1,2"},
		{"row,seats,x\nA,2-4,9\nA,11-13,1", "--column 'x=position'; /A/11-13 | 2-4"},
		{"row,seat,x,y\nB,1,0,1\nB,2,1,1\nA,1,0,0\nA,2,1,0", "--column 'x=position'; /A/1,2; /B/1,2"},
		{"row,seat,x,y\nA,1,0,1\nA,2,1,1\nB,1,0,0\nB,2,1,0", "--column 'x=position'; --front bottom; /A/2,1; /B/2,1"},
		{"section,row,seat,loc_x,loc_y\nL,A,1,2,0\nL,A,3,1,0\nR,A,2,5,0\nR,A,4,6,0", "--column 'loc_x=position'; --front top; L/A/3,1; R/A/2,4"},
		{"row;seat;X-Achse;Y-Achse\nA;3;1;0\nA;1;2;0\nA;2;5;0\nA;4;6;0", "--column 'X-Achse=position'; /A/3,1 | 2,4"},
		{"row,seat,id\nA,1,74\nA,2,71\nA,3,73\nA,4,72\nB,1,4\nB,2,3\nB,3,2\nB,4,1", "/A/1-4; /B/1-4"},
	} {
		expectHall(t, e[0], e[1])
	}

	expectWords(t, "row,seat,x\nA,3,1\nA,1,2\nA,2,6\nA,4,7\nA,W,", `warning: not every seat in the row /A has its own "x"`)

	// The console sends the answer about the front before it sends the advised column.
	expectHall(t, "row,seat,x,y\nA,1,0,1\nA,2,1,1\nB,1,0,0\nB,2,1,0", "--column 'x=position'; /A/2,1; /B/2,1", "front=bottom")
	expectHall(t, "row,seat,x,y\nA,1,1,0\nA,2,0,0", "/A/2,1", "column=y=position", "column=x=position")

	for _, e := range [][2]string{
		{"row,seat,x\nA,1,2\nA,3,1\nA,W,", "enter a number that increases"},
		{"row,seat,x\nA,1,2 m\nA,3,1 m", `value "2 m": this is not a position`},
		{"row;seat;x\nA;1;2\nA;3;01. Mai", `value "01. Mai": this is not a position`},
		{"row;seat;x\nA;1;50\nA;2;1,050", "this may be 1050 or 1.05"},
		{"row;seat;x\nA;1;0,5\nA;2;1.250\nA;3;2.5", "this may be 1250 or 1.25"},
		{"row;seat;x;y\nA;1;5.000;400\nA;2;6.000;400", "this may be 5000 or 5"},
	} {
		expectWords(t, e[0], e[1])
		if advice, err := advised(e[0]); err != nil || !advice.Forecast.Blocked() {
			t.Errorf("%q gives %+v, %v", e[0], advice, err)
		}
	}
}

// grouped writes a number with some decimals, and with the given signs.
func grouped(decimals int, thousands, decimal string) func(float64) string {
	return func(number float64) string {
		whole, rest, hasRest := strings.Cut(strconv.FormatFloat(number, 'f', decimals, 64), ".")
		for at := len(whole) - 3; at > 0 && whole[at-1] != '-'; at -= 3 {
			whole = whole[:at] + thousands + whole[at:]
		}
		if hasRest {
			whole += decimal + rest
		}
		return whole
	}
}

func TestPositionsAreReadHoweverTheyAreSaved(t *testing.T) {
	spellings := []func(float64) string{
		grouped(-1, "", ","), grouped(-1, ",", "."), grouped(-1, ".", ","), grouped(2, ",", "."), grouped(3, ".", ","),
		grouped(3, "", "."), grouped(-1, "\u202f", ","), grouped(1, "'", "."),
		func(number float64) string { return strings.Replace(fmt.Sprintf("%.7E", number), ".", ",", 1) },
		func(number float64) string { return strings.Replace(fmt.Sprint(number), "-", "−", 1) },
	}

	rapid.Check(t, func(t *rapid.T) {
		step := rapid.SampledFrom([]float64{0.5, 25, 50, 550}).Draw(t, "step")
		left := step * float64(rapid.IntRange(-40, 0).Draw(t, "left"))
		labels := rapid.Permutation([]int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}).Draw(t, "order")
		read := func(spell func(float64) string) dems.Plan {
			file := "row;seat;x;y"
			for y, name := range []string{"A", "B", "C"} {
				for _, i := range labels {
					label, x := 9-2*i, float64(i)
					if label < 0 {
						label, x = 1-label, x+2
					}
					file += fmt.Sprintf("\n%s;%d;%s;%s", name, label, spell(left+step*x), spell(step*float64(y+1)))
				}
			}
			advice, err := advised(file)
			if err != nil || advice.Forecast.Plan.Drawing == nil {
				t.Fatalf("%s\ngives %+v, %v", file, advice.Forecast, err)
			}
			return advice.Forecast.Plan
		}

		want := read(grouped(-1, "", "."))
		if want.Rows[2].Places != "9,7,5,3,1 | 2,4,6,8,10" {
			t.Fatal(want.Rows)
		}
		for i, spell := range spellings {
			got := read(spell)
			if !slices.Equal(got.Rows, want.Rows) || !slices.Equal(got.Drawing.Positions, want.Drawing.Positions) {
				t.Fatalf("spelling %d gives %v %v, want %v %v", i, got.Rows, got.Drawing, want.Rows, want.Drawing)
			}
		}
	})
}

func TestDrawingOfATable(t *testing.T) {
	const header = "section,row,seat,x,y\n"
	for _, e := range []struct {
		file string
		want *dems.Drawing
		note string
	}{
		{"row,seat,x,y,tier\nOak,1,10,5,Front <b>\nOak,2,35,5,pit\nAsh,1,10,35,pit", &dems.Drawing{
			Positions:  []dems.Point{{10, 5}, {35, 5}, {10, 35}},
			Shapes:     []dems.Shape{{Kind: "text", Text: "Front", At: dems.Point{23, -45}, Height: 25}},
			Categories: map[string]dems.CategoryStyle{"front-b": {Label: "Front <b>"}},
		}, `"x" as the position, "y" as the position`},
		{header + "S,A,1,0.5,1\nS,A,2,1,1", &dems.Drawing{Positions: []dems.Point{{16, 32}, {32, 32}}}, ""},
		{header + "S,A,1,4500000,7\nS,A,2,4500500,7", &dems.Drawing{Positions: []dems.Point{{0, 0}, {32, 0}}}, ""},
		{header + "S,A,1,0,0\nS,A,2,1,0\nT,A,1,0,0\nT,A,2,1,0", nil, "2 of 4 are hidden by others, such as S/A/1 under T/A/1"},
		{header + "S,A,1,0,1\nS,A,2,25,1\nS,B,1,0,2\nS,B,2,25,2", nil, "in one unit"},
		{header + "S,A,1,0,0\nS,A,2,1,0\nT,A,1,0,1e9", nil, "too far from the others"},
		{header + "S,A,1-4,0,0\nS,B,1-4,0,1", nil, noPointsWarning},
		{header + "S,A,1,0,0\nS,A,2,1,0\nS,A,W,,", nil, noPointsWarning},
	} {
		reading, err := readFile(e.file)
		if err != nil || reading.Blocked() {
			t.Errorf("%q gives %+v, %v", e.file, reading, err)
			continue
		}
		got := reading.Plan.Drawing
		if got != nil && len(got.Categories) == 0 {
			got.Categories = nil
		}
		if !reflect.DeepEqual(got, e.want) || !strings.Contains(fmt.Sprint(reading.Notes), e.note) {
			t.Errorf("%q gives %+v with %q", e.file, got, reading.Notes)
		}
	}
}

func TestTableShowsItsFront(t *testing.T) {
	for side, want := range map[string][]dems.Point{
		"top": {{20, -80}}, "bottom": {{20, 120}}, "left": {{-80, 20}}, "right": {{120, 20}}, "middle": nil,
	} {
		reading, err := readFile("row,seat,x,y\nA,1,0,0\nA,2,40,0\nB,1,0,40\nB,2,40,40", "column=x=position", "front="+side)
		if err != nil || reading.Plan.Drawing == nil {
			t.Fatalf("%s gives %+v, %v", side, reading, err)
		}
		var got []dems.Point
		for _, shape := range reading.Plan.Drawing.Shapes {
			got = append(got, shape.At)
		}
		if !slices.Equal(got, want) {
			t.Errorf("the front at the %s is shown at %v, want %v", side, got, want)
		}
	}
}

func TestWorkbookWithComputedPositions(t *testing.T) {
	book := excelize.NewFile()
	defer book.Close()

	var err error
	for i, cells := range [][]any{{"Seat", "x", "y"}, {1, 2.0 / 3, 1.125}, {2, 4.0 / 3, 1.125}, {3, 1.0 / 3, 1.125}} {
		if err == nil {
			err = book.SetSheetRow("Sheet1", fmt.Sprint("A", i+1), &cells)
		}
	}
	var file bytes.Buffer
	if err != nil || book.Write(&file) != nil {
		t.Fatal("the workbook cannot be made: ", err)
	}
	expectHall(t, file.String(), "--column 'x=position'; //3,1 | 2")
}

func TestPositionMayBeTheZeroOfAFormula(t *testing.T) {
	workbook := func(formula string, isUncomputed bool) string {
		book := excelize.NewFile()
		defer book.Close()

		var file bytes.Buffer
		err := errors.Join(
			book.SetSheetRow("Sheet1", "A1", &[]any{"Seat", "x", "y"}),
			book.SetSheetRow("Sheet1", "A2", &[]any{1, 1, 0}),
			book.SetSheetRow("Sheet1", "A3", &[]any{0, 0, 0}),
			book.SetCellFormula("Sheet1", formula, "B2-1"),
			book.SetCalcProps(&excelize.CalcPropsOptions{FullCalcOnLoad: &isUncomputed}),
			book.Write(&file))
		if err != nil {
			t.Fatal(err)
		}
		return file.String()
	}

	expectHall(t, workbook("B3", false), "--column 'x=position'; //0,1")
	expectHall(t, workbook("C3", false), "--column 'x=position'; //0,1")
	expectWords(t, workbook("B3", true), "was not saved", "column=x=position")
	expectWords(t, workbook("A3", false), "was not saved")
}
