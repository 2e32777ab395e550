package planfile

import (
	"bytes"
	"context"
	"encoding/csv"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"
	"pgregory.net/rapid"

	"dems/internal/importing/sheet"
	"dems/internal/seating"
)

// readFile takes flags that are written as name=value.
func readFile(file string, flags ...string) (*Reading, error) {
	var options Options
	for _, flag := range flags {
		name, value, _ := strings.Cut(flag, "=")
		if err := options.Set(sheet.Flag{Name: name, Value: value}); err != nil {
			return nil, err
		}
	}

	texts, err := sheet.OpenTexts(context.Background(), strings.NewReader(file), "", options.ForOpening())
	if err != nil {
		return nil, err
	}
	return Read(texts, options)
}

// advised reads a file, and follows the advice if it needs any.
func advised(file string, flags ...string) (*Advice, error) {
	reading, err := readFile(file, flags...)
	if err != nil {
		return nil, err
	}
	return reading.Advise()
}

// expectHall compares the advised flags and the lines of the plan.
func expectHall(t *testing.T, file, want string, flags ...string) {
	t.Helper()
	advice, err := advised(file, flags...)
	if err != nil {
		t.Errorf("%.200q: %v", file, err)
		return
	}

	var got []string
	for _, flag := range advice.Flags {
		got = append(got, flag.String())
	}
	for _, line := range advice.Forecast.Plan.Rows {
		got = append(got, strings.TrimSpace(fmt.Sprintf("%s/%s/%s %s", line.Section, line.Row, line.Places, line.Category)))
	}
	if got := strings.Join(got, "; "); got != want {
		t.Errorf("%.200q gives\n%s, want\n%s\n%s", file, got, want, advice.Forecast.Problems.Lines(nil))
	}
}

// expectWords looks for words among the error, the problems and the notes.
func expectWords(t *testing.T, file, want string, flags ...string) {
	t.Helper()
	advice, err := advised(file, flags...)
	got := fmt.Sprint(err)
	if err == nil {
		got = fmt.Sprint(advice.Forecast.Problems.Lines(nil), advice.Forecast.Notes)
	}
	if !strings.Contains(got, want) {
		t.Errorf("%.200q gives\n%s, want\n%s", file, got, want)
	}
}

func TestShapesOfTables(t *testing.T) {
	for _, e := range [][2]string{
		{"section,row,places\nStalls,A,\"5,3,1 | 2,4\"", "Stalls/A/5,3,1 | 2,4"},
		{"Our hall\n\nBlock;Reihe;Platz;Preisgruppe\nL;1;12;PG 1\nL;1;12 bis;PG 1\nL;1;14;Süß", "L/1/12,12 bis pg-1; L/1/14 suss"},
		{"seat_id,seat_row,seat_number\n71,A,1.0\n72,A,2.0\n73,A,3.0", "/A/1-3"},
		{"Row,First seat,Last seat\nA,1,8\nB,16,9\nC,17,", "/A/1-8; /B/16-9; /C/17"},
		{"row,seats\nA,1 to 4; 6\nB,5-1 odd | 2-6 (even)\nC,1 3 5\nD,１～４", "/A/1-4,6; /B/5,3,1 | 2,4,6; /C/1,3,5; /D/1-4"},
		{"row,seats\n1,A B | C\n2,A;B and C", "/1/A,B | C; /2/A,B,C"},
		{"row,seats\n1,1-2\n１,3-4", "/1/1-4"},
		{"Row,Seats,From,To\nA,4,5,8", "/A/5-8"},
		{"section,seat,category\nPit,1,Box.\nPIT,2E+00,ｂｏｘ\nPit.,3,box\nPit,4,box", "Pit//1-4 box"},
		{"seat\n1\n2\n3\n4", "//1-4"},
		{"place\nBox/1/a\nBox/1/b", "Box/1/a,b"},
		{"區,排,座號,category\n内野,一,=1+1,甲\n内野,一,七,乙", "内野/一/=1+1 category-1; 内野/一/七 category-2"},
		{"row,seats,tier\nA,1-2,A+\nB,1-2,A", "/A/1,2 a-plus; /B/1,2 a"},
		{"zone,colNumber,rowNumber\nN,1,2\nN,2,1\nN,2,2\nN,3,1", "N/1/2,3; N/2/1,2"},
		{"section,row,seats,price\nS,A,1-3,5\n\nSUMMARY\nSection S, row A, 3 seats", "S/A/1-3"},
		{"\ufeff" + `{"plan":{"planID":"TOR:a","places":2,"rows":[{"row":"A","category":"Box","places":"1-2"}]}}`, "/A/1-2 box"},
		{`[{"places":"1-2"}]`, "//1-2"},
	} {
		expectHall(t, e[0], e[1])
	}
}

func TestAdviceSettlesATableInOneMoreRun(t *testing.T) {
	const twoOfEach = ",A,1\nx,A,2\ny,A,1\ny,A,2"
	for _, e := range [][2]string{
		{"Row,Seats\nA,8\nB,10", "--column 'Seats=count'; /A/1-8; /B/1-10"},
		{"Row,Seats\nA,8\nB,10\nTotal,18", "--column 'Seats=count'; --skip-invalid; /A/1-8; /B/1-10"},
		{"Section,Row,Seats\nPit,1E+00,1-8\nPit total,,8", "--skip-invalid; Pit/1/1-8"},
		{"Row,Seat count,First seat\nA,4,101", "--column 'Seat count=count'; /A/101-104"},
		{"Area,Rows,Seats per row\nPit,2,5", "--column 'Seats per row=count'; --column 'Rows=rows'; Pit/1/1-5; Pit/2/1-5"},
		{"No,Row,Seats,Total\n1,A,4,4\n2,B,5,9", "--column 'Seats=count'; /A/1-4; /B/1-5"},
		{"row_from,row_to,seats\n3,4,1-5", "--column 'row_from=rows'; --column 'row_to=rows'; /3/1-5; /4/1-5"},
		{"Row,Seats\nA-B,1-5", "--column 'Row=rows'; /A/1-5; /B/1-5"},
		{"Seat\nA1\nA2\nB1\nB2", "--column 'Seat=row'; /A/1,2; /B/1,2"},
		{"Sor;Szék\nA;1\nA;2\nB;1\nB;2", "--column 'Szék=place'; --column 'Sor=row'; /A/1,2; /B/1,2"},
		{"Side,Row,Seat\nx" + twoOfEach, "--column 'Side=section'; x/A/1,2; y/A/1,2"},
		{"Screen,Row,Seat\nx" + twoOfEach, "--only 'Screen=x'; /A/1,2"},
		{"Tier,Row,Seat\nx" + twoOfEach, "--column 'Tier=category'; --column 'Tier=section'; x/A/1,2 x; y/A/1,2 y"},
		{"Level,Block,Row,Seats\nUp,L,A,1-3\nUp,L,B,1-3\nDown,L,A,1-3\nDown,L,B,1-3",
			"--column 'Block=section'; --column 'Level=section'; L Up/A/1-3; L Up/B/1-3; L Down/A/1-3; L Down/B/1-3"},
		{"row,col,kind\nA,1,seat\nA,2,aisle\nA,3,seat", "--only 'kind=seat'; /A/1 | 3"},
		{"section,seats,category\n\"Box 1, left\",1-3,\nPit,1-3,pit", "--shorten; --category standard; Box 1 left//1-3 standard; Pit//1-3 pit"},
		{"id,row,seat\n1,A,1\n2,A,2\n3,A,1\n4,A,4\n5,A,4\n6,A,5", "--skip-invalid; /A/1,2 | 4,5"},
		{"row,seats,rank\nA,1-3,1\nA,4-6,2", "--column 'rank=ignore'; /A/1-6"},
	} {
		expectHall(t, e[0], e[1])
	}
	expectHall(t, "Row,Seats\nA,8\nB,10", "Pit/A/8; Pit/B/10", "column=Seats=place", "set=section=Pit")
}

func TestNeighboursAreThoseOfTheFile(t *testing.T) {
	const measured, byPrice = "row,seat,x\nA,1,20\nA,2,50\nA,3,10\nA,4,60", "row,seats\nA,4-6\nA,1-3"

	expectHall(t, measured, "--column 'x=position'; /A/3,1 | 2,4")
	expectHall(t, measured, "/A/1-4", "column=x=ignore")
	expectHall(t, "row,seat,x\nA,11,2\nA,12,3\nA,14,4", "/A/11,12,14")
	expectHall(t, "row,seat,x\nA,11,4\nA,12,3\nA,14,2", "--column 'x=position'; /A/14,12,11")
	expectHall(t, measured, "/A/3,1 | 2,4", "column=x=position")

	expectHall(t, byPrice, "/A/4-6 | 1-3")
	expectWords(t, byPrice, "--column 'seats=position'")
	expectHall(t, byPrice, "/A/1-6", "column=seats=position")
}

func TestMistakesAreNamed(t *testing.T) {
	const table = "row,seats\nA,1-4\n"
	for _, e := range [][2]string{
		{table + "B,1-4\nA,4-6", "the seat /A/4 occurs twice, in row 2 and in row 4"},
		{table + "B,8-Jan", `row 3, column seats, value "8-Jan": a spreadsheet seems to have converted a range to a date`},
		{table + "B,1-8 (aisle)", "enter a range without other words"},
		{table + "B,#REF!", "the formula in this cell has an error"},
		{table + "Balcony\nC,1-2", "row 3, column seats: the line has no seat"},
		{table + "B,1,2,3", "the row has more cells than the header"},
		{table + "B,\x1b[2J", "the label has a control character"},
		{table + "A,5\n,6-8", "row 4 has no row"},
		{"rows,seats\n1-999,1-999", "a seating plan can have at most 100000"},
		{table + strings.Repeat("B,1-4;5/6\n", maxBrokenRanges), "too much of the table cannot be read"},
		{"A,1\nA,2", "no header was found"},
		{"row,seat", "there are no seats"},
		{"{\"name\":\"a\",\n\"areas\":[]}", `line 2: "areas" is not a field of a seating plan`},
		{`{"rows":[{"places":"1"},{"places":"1"}]}`, "the seat //1 occurs twice"},
	} {
		expectWords(t, e[0], e[1])
	}
	expectWords(t, table, "--only matches no line", "only=row=Z")
	expectWords(t, `[{"places":"1"}]`, "this file is a DEMS seating plan in JSON", "shorten")
}

func TestWorkbookWithASheetForEachSection(t *testing.T) {
	book := excelize.NewFile()
	defer book.Close()

	_, err := book.NewSheet("Circle")
	mangled := time.Date(2031, 1, 8, 0, 0, 0, 0, time.UTC)
	for _, name := range book.GetSheetList() {
		for i, cells := range [][]any{{"Row", "Seat"}, {"A", 1}, {"A", 2}, {"B", mangled}} {
			if err == nil {
				err = book.SetSheetRow(name, fmt.Sprint("A", i+1), &cells)
			}
		}
	}
	var file bytes.Buffer
	if err != nil || book.Write(&file) != nil {
		t.Fatal("the workbook cannot be made: ", err)
	}
	expectHall(t, file.String(), "--column 'sheet=section'; Sheet1/A/1,2; Circle/A/1,2", "skip-invalid")
}

func TestRandomHallsComeBackAsWritten(t *testing.T) {
	labels := []string{"0", "1", "2", "3", "4", "5", "07", "08", "12 bis", "W1", "七", "-1"}
	rapid.Check(t, func(t *rapid.T) {
		var file strings.Builder
		writer := csv.NewWriter(&file)
		writer.Comma = rapid.SampledFrom([]rune(",;\t")).Draw(t, "separator")
		records, want := [][]string{{"Section", "Row", "Seat", "Category"}}, []string{}

		for row := range rapid.IntRange(1, 4).Draw(t, "rows") {
			shuffled := rapid.Permutation(labels).Draw(t, "labels")
			for some := range slices.Chunk(shuffled, rapid.IntRange(1, len(labels)).Draw(t, "places of a line")) {
				category := rapid.SampledFrom([]string{"a", "b"}).Draw(t, "category")
				records = append(records, []string{"Pit", fmt.Sprint(9 - row), strings.Join(some, ", "), category})
				for _, label := range some {
					want = append(want, fmt.Sprintf("Pit/%d/%s %s", 9-row, label, category))
				}
			}
		}
		if err := writer.WriteAll(records); err != nil {
			t.Fatal(err)
		}

		advice, err := advised(file.String())
		if err != nil || advice.Flags != nil || advice.Forecast.Blocked() {
			t.Fatalf("%s: %v, %+v", &file, err, advice)
		}
		var got []string
		for place := range seating.Place(advice.Forecast.Layout.Len()) {
			got = append(got, advice.Forecast.Layout.Name(place)+" "+advice.Forecast.Layout.CategoryOf(place))
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%s gives %q", &file, got)
		}
	})
}

// FuzzRead checks that a file gives a plan that can be drawn, or says why it gives none.
func FuzzRead(f *testing.F) {
	f.Add("section,row,seats,category,rank,x\nS,A,1-9 odd|2,a,1,3\nS,A,4,b,2,1\nnote", "x=position")
	f.Add("rows;count;first\n2;3;4\nA-C;3;4\n", "B=count")
	f.Add("seat\nA1\nA2\nB1\nB1\n", "*=ignore")
	f.Add("section,row,from,to,seats,step,x,y\nS,A,1,3,3,1,0,0\n,,7,7,1,2,1,1\nTotal,,4", "*=ignore")
	f.Add("row;seat;x;y\nA;1;1.000,5;1\nA;3;975;1\nB;1;;2\nB;2;1,250;2", "*=ignore")
	f.Add(pretixOf(`"1"`, "1-1 0 0 A", "1-2 20 5 B", "3 90 40 B"), "*=ignore")
	f.Fuzz(func(t *testing.T, file, column string) {
		advice, err := advised(file, "column="+column)
		if err != nil {
			return
		}

		if r := advice.Forecast; r.Blocked() && len(r.Problems.Lines(nil)) == 0 {
			t.Fatal("there is neither a plan nor a problem")
		} else if !r.Blocked() && strings.Count(Draw(r.Layout, ""), "\n") < len(r.Layout.Rows()) {
			t.Fatal("the drawing lacks a row")
		}
	})
}

func TestAnAisleIsKeptHoweverItsRowIsWritten(t *testing.T) {
	const header = "section,row,seat,kind\n"
	for file, want := range map[string]string{
		header + "Stalls,A,1,seat\nSTALLS,A,-,aisle\nStalls,A,2,seat":  "Stalls/A/1 | 2",
		header + "STALLS,A,-,aisle\nStalls,A,1,seat\nStalls,A,2,seat":  "Stalls/A/1,2",
		header + "Stalls,1,1,seat\nStalls,1.,-,aisle\nStalls,1,2,seat": "Stalls/1/1 | 2",
		header + "Pit/L,A,1,seat\nPit/L,A,-,aisle\nPit/L,A,2,seat":     "--shorten; Pit L/A/1 | 2",
		"seat,kind\nPit/A/1,seat\nPit/A/-,aisle\nPit/A/2,seat":         "Pit/A/1 | 2",
	} {
		expectHall(t, file, "--only 'kind=seat'; "+want)
	}
}

func TestAnOmittedLineLeavesAnAisleInEachOfItsRows(t *testing.T) {
	const header = "rows,seats,kind\n"
	for file, want := range map[string]string{
		header + "A-B,1-3,seat\nA-B,-,aisle\nA-B,4-6,seat": "/A/1-3 | 4-6; /B/1-3 | 4-6",
		header + "A-B,1-3,seat\nB-D,-,aisle\nA-B,4-6,seat": "/A/1-6; /B/1-3 | 4-6",
		header + "2,1-3,seat\n2,-,aisle\n2,4-6,seat":       "/1/1-3 | 4-6; /2/1-3 | 4-6",
	} {
		expectHall(t, file, want, "column=rows=rows", "only=kind=seat")
	}
	expectHall(t, "rows,seats\nA-B,1-3\nA-B,#REF!\nA-B,4-6", "/A/1-3 | 4-6; /B/1-3 | 4-6", "column=rows=rows", "skip-invalid")

	endless := header + "A-B,1-3,seat\n" + strings.Repeat("1-50000,-,aisle\n", 10)
	expectWords(t, endless, "too many seats", "column=rows=rows", "only=kind=seat")
}
