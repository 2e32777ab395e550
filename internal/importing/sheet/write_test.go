package sheet

import (
	"bytes"
	"encoding/csv"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"
	"pgregory.net/rapid"

	"dems"
	"dems/internal/program/input"
)

// awkward are pieces of text that a format might take for something else.
var awkward = []string{
	"=1+1", "+", "-", "@", "'", "''", `"`, ",", ";", "|", " ", "\u00a0", "\ufeff", "\uffff", "<script>", "&amp;", "007",
	"1,200", "3/4", "#N/A", "# ", "TRUE", "_", "_x0041_", "x0042_", "_x005F_", "_xD800_", `Café "Zoë"; 東京`, "😀", "{",
	"sep=;", "title", "eventID", "None", "TBA",
}

func drawText(t *rapid.T, more ...string) string {
	text := strings.Join(rapid.SliceOfN(rapid.SampledFrom(append(more, awkward...)), 0, 4).Draw(t, "text"), "")
	if input.Trim(text) == "" { // a blank cell is an empty one
		return ""
	}
	return text
}

func drawEvent(t *rapid.T, number int) dems.ExportLine {
	details := dems.Details{
		Title: drawText(t), Venue: drawText(t), Description: drawText(t, "\n", "\r", "\r\n", "\t"),
		StartTime:    dems.TimeOfDay(rapid.IntRange(0, 1440).Draw(t, "start")),
		EndTime:      dems.TimeOfDay(rapid.IntRange(0, 1440).Draw(t, "end")),
		OfferSeconds: rapid.Uint32Range(0, dems.MaxOfferSeconds).Draw(t, "offer"),
	}
	if rapid.Bool().Draw(t, "window") {
		details.Opens = time.UnixMilli(rapid.Int64Range(0, 1<<47).Draw(t, "opens")).UTC()
		details.Closes = details.Opens.Add(time.Millisecond)
	}

	key := dems.EventKey{Type: rapid.SampledFrom(dems.EventTypes[:]).Draw(t, "type"), ID: dems.EventID{
		City: dems.City{'T', 'O', 'R'}, Slot: dems.Evening, Date: dems.Date{Year: uint8(number), Month: 3, Day: 4},
	}}
	if rapid.IntRange(0, 3).Draw(t, "own") == 0 {
		details.Date, key.ID = key.ID.Date, dems.EventID{City: key.ID.City, Name: rapid.StringMatching(`[a-z0-9._-]{1,64}`).Draw(t, "name")}
	}
	if rapid.IntRange(0, 3).Draw(t, "play") == 0 {
		key = dems.KeyOf("play", key.ID)
	}
	if last := rapid.IntRange(0, 20).Draw(t, "last"); last >= 4 && last <= 6 {
		details.EndDate = dems.Date{Year: uint8(number), Month: 3, Day: uint8(last)}
	}

	capacity := rapid.Uint32Range(1, dems.MaxCapacity).Draw(t, "capacity")
	event := dems.EventView{Key: key, Capacity: capacity, Details: &details}
	return dems.ExportLine{Kind: dems.ExportEvent, Event: event}
}

// exported returns the file with some lines. A sheet takes three rows and the header.
func exported(t rapid.TB, format Format, kind dems.ExportKind, lines []dems.ExportLine) []byte {
	var data bytes.Buffer
	writer, err := NewWriter(&data, format, kind)
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()

	writer.rowsPerSheet = 4
	for _, line := range lines {
		if err := writer.Write(line); err != nil {
			t.Fatal(err)
		}
	}

	if err := writer.Finish(); err != nil {
		t.Fatal(err)
	}
	return data.Bytes()
}

func expectRoundTrip(t rapid.TB, format Format, kind dems.ExportKind, lines []dems.ExportLine) {
	commands, _, err := commandsOf(exported(t, format, kind, lines), "export."+string(format), "", ownOptions())
	if err != nil || len(commands) != len(lines) {
		t.Fatalf("%s: %d of %d rows: %v", format, len(commands), len(lines), err)
	}

	for i, command := range commands {
		got := []any{command.Event, command.Customer, command.Capacity, command.Patch.Apply(dems.Details{})}
		want := []any{lines[i].Event.Key, lines[i].Customer, lines[i].Event.Capacity, lines[i].Event.Body().Details}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("%s: got\n%#v\nwant\n%#v", format, got, want)
		}
	}
}

func TestExportedEventsAreReadBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var lines []dems.ExportLine
		for number := range rapid.IntRange(0, 7).Draw(t, "events") {
			lines = append(lines, drawEvent(t, number))
		}

		formats := []Format{CSV, NDJSON}
		if rapid.IntRange(0, 3).Draw(t, "workbook") == 3 { // a workbook takes a hundred times as long
			formats = append(formats, XLSX)
		}
		for _, format := range formats {
			expectRoundTrip(t, format, dems.ExportEvent, lines)
		}
	})
}

func eventWith(details dems.Details) dems.ExportLine {
	id, _ := dems.ParseEventID("TORM040331")
	key := dems.EventKey{Type: dems.Seminar, ID: id}
	return dems.ExportLine{Kind: dems.ExportEvent, Event: dems.EventView{Key: key, Capacity: 3, Details: &details}}
}

func TestEscapesOfWorkbooksAreReadBack(t *testing.T) {
	var description strings.Builder
	for _, first := range []string{"_", "_x0041_", "_x005F_", "_xD800_"} {
		for _, second := range awkward {
			description.WriteString(first + second)
		}
	}
	line := eventWith(dems.Details{Title: strings.Join(awkward, ""), Description: description.String()})

	for _, format := range []Format{CSV, NDJSON, XLSX} {
		expectRoundTrip(t, format, dems.ExportEvent, []dems.ExportLine{line})
	}
}

func TestExportedBookingsKeepTheirOrder(t *testing.T) {
	var lines []dems.ExportLine
	for _, number := range []uint16{7, 9999, 0, 3, 8, 1, 2} {
		event := dems.EventView{Key: eventWith(dems.Details{}).Event.Key}
		customer := dems.UserID{City: event.Key.ID.City, Role: dems.Customer, Number: number}
		lines = append(lines, dems.ExportLine{Kind: dems.ExportBooking, Event: event, Customer: customer})
	}
	for _, name := range []string{"alice", "Alice", "007", "-1", "None", "1E5", "AZaz09._-:|", "TORC2345"} {
		line := lines[0]
		line.Customer = dems.UserID{City: line.Customer.City, Role: dems.Customer, Name: name}
		lines = append(lines, line)
	}

	for _, format := range []Format{CSV, NDJSON, XLSX} {
		expectRoundTrip(t, format, dems.ExportBooking, lines)
	}
}

func TestNoCellBecomesAFormula(t *testing.T) {
	lines := []dems.ExportLine{eventWith(dems.Details{Title: "=1+1", Venue: "a;=1+1", Description: "@SUM(A1)"})}

	text := exported(t, CSV, dems.ExportEvent, lines)
	if _, err := csv.NewReader(bytes.NewReader(text)).ReadAll(); err != nil ||
		!bytes.Contains(text, []byte(`,'=1+1,"a;=1+1",'@SUM(A1),`)) {
		t.Errorf("%v in\n%s", err, text)
	}

	workbook, err := excelize.OpenReader(bytes.NewReader(exported(t, XLSX, dems.ExportEvent, lines)))
	if err != nil {
		t.Fatal(err)
	}
	defer workbook.Close()

	formula, _ := workbook.GetCellFormula("Events", "D2")
	value, _ := workbook.GetCellValue("Events", "D2")
	kind, _ := workbook.GetCellType("Events", "D2")
	if formula != "" || value != "=1+1" || kind != excelize.CellTypeInlineString {
		t.Errorf("the title has the formula %q, the value %q and the type %d", formula, value, kind)
	}
}

func TestColumnsOfDatesComeOnlyWhenNeeded(t *testing.T) {
	const header = "eventID,eventType,capacity,title,venue,description,startTime,endTime,opens,closes,offerSeconds"
	short := eventWith(dems.Details{Title: "Jazz"})
	own := eventWith(dems.Details{Date: dems.Date{Year: 31, Month: 3, Day: 5}})
	own.Event.Key.ID, _ = dems.ParseEventID("TOR:hamlet")

	expect(t, "short", string(exported(t, CSV, dems.ExportEvent, []dems.ExportLine{short})),
		header+"\nTORM040331,seminar,3,Jazz,,,,,,,\n")
	expect(t, "own", string(exported(t, CSV, dems.ExportEvent, []dems.ExportLine{short, own})),
		header+",date,endDate\nTORM040331,seminar,3,Jazz,,,,,,,,2031-03-04,\nTOR:hamlet,seminar,3,,,,,,,,,2031-03-05,\n")
}
