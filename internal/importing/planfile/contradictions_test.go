package planfile

import (
	"slices"
	"strings"
	"testing"
)

func TestJumpBetweenLinesIsAnAisle(t *testing.T) {
	for _, want := range []string{
		"1-3 | 11-13", "1-3 | 5,6", "5,3,1,2,4,6", "3,1,2", "1,3,5 | 9,11", "1,3,5 | 2,4,6", "3,1 | 101-103 | 2,4", "A1,A2 | A7",
		"10,20,30,40", "1,2,W7",
		"A,B | F,G", "g,f | b,a", "A,B | D,E", "7A,7B | 7F,7G", "AA,BB | FF", "A,B | F,W1", "G,H,J,K,L,M,N,P", "G,H | K,L", "H,I,J",
		"L,M,R", "1L,1R,2L,2R | 7L,7R", "N,E,S,W", "I,II,III,IV,V", "Y,Z,AA,AB",
	} {
		labels, _ := new(table).labelsOf(strings.ReplaceAll(want, "|", ","))
		expectHall(t, "row,seat\nA,"+strings.Join(labels, "\nA,"), "/A/"+want)
	}
	expectHall(t, "row,seat\n1,H\n1,I\n1,J\n2,G\n2,H\n2,J", "/1/H,I,J; /2/G,H | J")
	expectHall(t, "row,seats,x\nA,11-13,50\nA,1-3,10", "/A/1-3 | 11-13", "column=x=position")
	expectHall(t, "row,seats\n1,A to F\n2,A\n2,C\n2,D\n2,F", "/1/A,B,C,D,E,F; /2/A | C,D | F")
	expectHall(t, "row,seats\nA,1-9\nB,7\nB,5\nB,3\nB,1\nB,2", "/A/1-9; /B/7,5,3,1,2")
	expectHall(t, "seat\n1A\n1B\n2A\n2B", "//1A,1B | 2A,2B")
	expectHall(t, "seats\nA1-A2\nB1-B2", "//A1,A2 | B1,B2")
	expectHall(t, "row,seats\nA,1-4\nB,1\nB,3", "/A/1-4; /B/1 | 3")
	expectHall(t, "row,seat,col\nA,1,1\nA,2,2\nA,3,4", "--column 'col=position'; /A/1,2 | 3")
	expectHall(t, "row,from,to\nA,1,3\nA,11,13", "/A/1-3 | 11-13")
	expectHall(t, "row,seats\nA,1 | 2-12\nA,14-16", "/A/1 | 2-12,14-16")
}

func TestMergedCellsAreFilledDown(t *testing.T) {
	const merged = "section,row,seats\nPit,A,1-3\n,B,1-3\n,,4-5\nCircle,A,1-3\n,B,1-4\nBox,,1-3"

	expectHall(t, merged, "Pit/A/1-3; Pit/B/1-5; Circle/A/1-3; Circle/B/1-4; Box//1-3")
	expectHall(t, merged, "Circle/A/1-3; Circle/B/1-4", "only=section=Circle")
	expectHall(t, "level,section,row,seats\nUp,L,A,1-3\n,,B,1-3\nDown,L,A,1-3\n,,B,1-3",
		"--column 'section=section'; --column 'level=section'; L Up/A/1-3; L Up/B/1-3; L Down/A/1-3; L Down/B/1-3")
	expectHall(t, "section,row,seats\n,A,1-3\nBox,A,1-3\n,B,1-3", "/A/1-3; Box/A/1-3; /B/1-3")
	expectHall(t, "row,seats\nA,1-3\n,5 to 7", "/A/1-3 | 5-7")
	expectHall(t, "row,seats\nA,1-3\n,W1", "/A/1-3; //W1")
}

func TestContradictedHallIsRefusedWhateverTheAdvice(t *testing.T) {
	const ranges = "row,seats\nA,1-4\nB,1-4\n"
	for _, e := range [][2]string{
		{"Row,First seat,Last seat,Seats\nA,1,9,5", `row 2, column Seats, value "5": the line has 9 seats`},
		{"Row,From,To,Antal\nA,1,9,5\nB,2,12,6", "the line has 9 seats"},
		{"Row,Seat,Seats in row\nA,1,2\nA,2,2\nB,1,3\nB,2,3", "its row has 2 seats"},
		{"Row,From,To,Step\nA,1,9,2", "the line has every number"},
		{"Row,Seats,Numbering\nA,1-9,odd", "the line has the seat 2"},
		{"Row,Seats,Aisle after\nA,1-9,4", "the seat 4 would not be next to an aisle"},
		{"Row,Seats,Missing\nA,1-19,13", "the seat 13 would be sold"},
		{"Row,Side,Seats\nA,L,1-4\nA,R,5-8", "from another block"},
		{"Row,Seats,Aisle after\n1,A-F,C", "the seat C would not be next to an aisle"},
		{"Row,Seats,Missing\nA,A1-A9,A4", "the seat A4 would be sold"},
		{"Row,Seats,Wheelchair seats\nA,1-9,0\nB,1-9,2", `row 3, column Wheelchair seats, value "2": these seats would be missing`},
		{"Row,Seats,Wheelchair seats\nA,12,2\nB,14,", "these seats would be missing"},
		{"Row,Seats,Folding chairs\nA,1-9,F1\nB,1-9,", "these seats would be missing"},
		{"Row,Seats,Accessible\nA,1-9,9-11", "these seats would be missing"},
		{"Reihe;Plätze;Rollstuhlplätze\n1;1-9;A, B", "these seats would be missing"},
		{"Row,Seats,Annex\nA,1-4,5-6", "these seats would be missing"},
		{"Row,Seats,Extra\nA,1-4,5-6", "these seats would be missing"},
		{"Row,Seats\nA,8\nB,10\nTotal,20", "the total is 20, but the lines above it have 18 seats"},
		{"Row,Left,Centre,Right\nA,1-4,5-16,17-20\nB,1-4,5-16,17-20", expectedShape},
		{"Row,Left,Right,Total\nA,4,4,8\nB,5,5,10", expectedShape},
		{"Row,Seats,,\nA,1,2,3\nB,1,2,3", expectedShape},
		{"A1,A2,,A3\nB1,B2,,B3\nC1,C2,,C3", expectedShape},
		{",,Stage\nA,1,2,3\nB,1,2,3", "followed by one line for each seat, range or row"},
		{"Row,1,2,3\nA,x,x,x\nB,x,,x", expectedShape},
		{"Row,1,2,3,4\nA,x,x,,x\nB,x,x,x,x", expectedShape},
		{"Section,Row,Seats\nPit,A,1-4\n\"\"\"\",B,1-4", "repeat the value of the cell above"},
		{ranges + "Ditto,7-9", "repeat the value of the cell above"},
		{ranges + "C,C1-12", "in the same form"},
		{ranges + "C,C1 to C12", "in the same form"},
		{ranges + "C,12 seats", "the label of a single seat"},
		{ranges + "C,janv-16", "converted a range to a date"},
		{ranges + "C,42370", "converted a range to a date"},
		{ranges + "C,16.01.", "converted a range to a date"},
		{ranges + "B,aisle", "would be sold as a seat"},
		{"Row,Seat,Is seat\nA,1,true\nA,2,false", "the seat 2 would be sold"},
		{ranges + "C,12-ene", "converted a range to a date"},
		{ranges + "C,1-4\nA,1-6", "occurs twice"},
		{"row,seats,tier\nA,1-4,a\nB,1-4,\nC,1-4,b\nD,1-4,", "either all lines must have a category"},
		{`[{"places":"A1-12"}]`, "in the same form"},
		{`[{"places":"janv-16"}]`, "converted a range to a date"},
		{`{"places":5,"rows":[{"places":"1-9"}]}`, "its rows have 9"},
	} {
		expectWords(t, e[0], e[1])
		if advice, err := advised(e[0]); err == nil && !advice.Forecast.Blocked() {
			t.Errorf("%q goes in with %v", e[0], advice.Flags)
		}
	}
	expectWords(t, "Row,From,To,Seats\nA,1,9,5", "1 to 9 are 9 seats", "column=Seats=count")
}

func TestColumnsThatAgreeAreNoQuestion(t *testing.T) {
	for _, e := range [][2]string{
		{"Row,From,To,Seats,Numbering,Step\nA,1,5 odd,3,odd,2", "/A/1,3,5"},
		{"Row,Seats,Aisle after,Capacity,Price\nA,1-3|4,3,7,4\nB,1-3,,7,5", "/A/1-3 | 4; /B/1-3"},
		{"Row,Seat,Wheelchair\nA,1,1\nA,2,0\nA,3,yes", "/A/1-3"},
		{"Row,Seats,Wheelchair seats,Sold seats,Fixed seats\nA,1-9,1 and 2,3,9\nB,1-8,none,4,8", "/A/1-9; /B/1-8"},
		{"Row,Seat\nA,B2-1\nA,B2-2\nB,Box-1", "/A/B2-1,B2-2; /B/Box-1"},
		{`{"places":1,"rows":[{"places":"A1-12"}]}`, "//A1-12"},
	} {
		expectHall(t, e[0], e[1])
	}
	expectHall(t, "Row,From,To,Seats\nA,1,9,5", "/A/1-9", "column=Seats=ignore")
}

func TestReviewNamesSectionsAndOddRows(t *testing.T) {
	advice, err := advised("section,row,seats\nPit,A,1-8\nPit,B,18\nPit,C,1-88\nPit,D,1-4;11-14\nBox,,1|2")
	if err != nil {
		t.Fatal(err)
	}

	want := []string{"Seats by section: Pit (105), Box (2).",
		"Check these rows: Pit/B has only the seat 18; Pit/C has 88 seats, while others have 8; Pit/D has 4 beside 11; Box/ has no neighbours."}
	if got := Review(advice.Forecast.Layout); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
