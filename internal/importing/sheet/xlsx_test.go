package sheet

import (
	"archive/zip"
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"
)

// book builds a workbook for a test.
type book struct {
	*excelize.File
	t *testing.T
}

func newBook(t *testing.T, rows ...[]any) book {
	b := book{excelize.NewFile(), t}
	t.Cleanup(func() { b.must(b.Close()) })
	return b.sheet("Sheet1", rows...)
}

func (b book) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b book) sheet(name string, rows ...[]any) book {
	_, err := b.NewSheet(name)
	b.must(err)

	for i, row := range rows {
		first, _ := excelize.CoordinatesToCellName(1, i+1)
		b.must(b.SetSheetRow(name, first, &row))
	}
	return b
}

func (b book) format(cell, code string) book {
	style, err := b.NewStyle(&excelize.Style{CustomNumFmt: &code})
	b.must(err)
	b.must(b.SetCellStyle("Sheet1", cell, cell, style))
	return b
}

// bytes returns the file, with replacements in the XML of its first sheet.
func (b book) bytes(replacements ...string) []byte {
	saved, err := b.WriteToBuffer()
	b.must(err)
	archive, err := zip.NewReader(bytes.NewReader(saved.Bytes()), int64(saved.Len()))
	b.must(err)

	var changed bytes.Buffer
	writer := zip.NewWriter(&changed)
	for _, part := range archive.File {
		source, err := part.Open()
		b.must(err)
		text, err := io.ReadAll(source)
		b.must(err)

		if part.Name == "xl/worksheets/sheet1.xml" {
			text = []byte(strings.NewReplacer(replacements...).Replace(string(text)))
		}
		target, err := writer.CreateHeader(&zip.FileHeader{Name: part.Name})
		b.must(err)
		_, err = target.Write(text)
		b.must(err)
	}

	b.must(writer.Close())
	return changed.Bytes()
}

func (b book) expect(name, want string, replacements ...string) {
	b.t.Helper()
	expect(b.t, name, reading(b.bytes(replacements...), "", testOptions()), want)
}

const fourthOfMarch = 47911 // 2031

func TestCellsOfDatesAndTimes(t *testing.T) {
	const want = "seminar/TORE040331|19:00"

	newBook(t, []any{"date", "time"}, []any{fourthOfMarch, 0.79166666}).format("A2", "mm-dd-yy").format("B2", "h:mm").
		expect("date and time", want)
	newBook(t, []any{"start"}, []any{fourthOfMarch + 19.0/24}).expect("one cell", want)
	newBook(t, []any{"date", "time"}, []any{"4 Mar 2031", "7:00 PM"}).expect("text", want)
	newBook(t, []any{"date", "time"}, []any{fourthOfMarch, 19}).format("B2", "0.00").expect("decimals", want)
	newBook(t, []any{"date", "time"}, []any{fourthOfMarch, 19}).expect("hour", `error: row 2, column time, value "19"`)
	newBook(t, []any{"date", "time"}, []any{7, "19:00"}).
		expect("ISO", want, `<c r="A2"><v>7</v>`, `<c r="A2" t="d"><v>2031-03-04T00:00:00</v>`)
	newBook(t, []any{"event", "opens"}, []any{"TORE040331", fourthOfMarch + 0.5}).expect("opens", "error: offset")

	mac := newBook(t, []any{"date", "time"}, []any{fourthOfMarch - 1462, 19.0 / 24})
	mac.must(mac.SetWorkbookProps(&excelize.WorkbookPropsOptions{Date1904: new(true)}))
	mac.expect("1904", want)
}

func TestCellsOfOtherKinds(t *testing.T) {
	const id = "seminar/TORM040331"
	table := func(seats, title any) book {
		return newBook(t, []any{"Programme"}, nil, []any{"event", "seats", "title"}, []any{"TORM040331", seats, title})
	}

	table(1200, 7).format("B4", "#,##0,").format("C4", "000").expect("formats", id+"|1200|007")
	table(3, true).expect("boolean title", id+"|3|TRUE")
	table(3, " '+1 night ").expect("an export in CSV, saved as xlsx", id+"|3|+1 night")
	table(3, "'Tis").expect("apostrophe", id+"|3|'Tis")
	table(true, "a").expect("boolean seats", `error: sheet "Sheet1", row 4, column seats, value "TRUE"`)
	table(30.4, "a").format("B4", "0").expect("rounded", `error: value "30.4"`)
	table(30, "a").format("B4", `[Red]0\ "admitted"`).expect("seats with a unit", id+"|30|a")
	table(fourthOfMarch, "a").format("B4", "d-mmm").expect("date as seats", `error: value "4-Mar": the cell is a date`)
	table(3, fourthOfMarch).format("C4", "d-mmm").expect("date as title", id+"|3|4-Mar")

	builtIn := table(fourthOfMarch, "a")
	shortDate, err := builtIn.NewStyle(&excelize.Style{NumFmt: 14})
	builtIn.must(err)
	builtIn.must(builtIn.SetCellStyle("Sheet1", "B4", "B4", shortDate))
	builtIn.expect("built-in date as seats", "error: the cell is a date")

	table(3, 9).expect("formula", id+"|3|9", "<v>3</v>", "<f>1+2</f><v>3</v>")
	table(3, 9).expect("empty result", id+"|3", `<c r="C4"><v>9</v>`, `<c r="C4" t="str"><f>""</f><v></v>`)
	table(3, 9).expect("no result", "error: formula was not saved", "<v>3</v>", "<f>1+2</f><v></v>")
	table(3, 9).expect("error", `error: value "#N/A": the formula`, `<c r="C4"><v>9</v>`, `<c r="C4" t="e"><v>#N/A</v>`)

	table(3, 9).expect("cut", "error: damaged", "</sheetData></worksheet>", "")
	table(3, 9).expect("bad XML", "error: damaged", "<v>9</v>", "<v>&</v>")
	table(3, 9).expect("lost text", "error: damaged", `<c r="C4"><v>9</v>`, `<c r="C4" t="s"><v>99</v>`)
	table(3, 9).expect("rows out of order", "error: damaged", `<row r="4"`, `<row r="2"`)
	table(3, 9).expect("deep", "error: nested too deeply", "<v>9</v>", strings.Repeat("<a>", maxDepth))
	table(3, 9).expect("wide", "error: too many cells", "</sheetData>", wideRows(maxSheetCells/16384+1)+"</sheetData>")
	table(3, 9).expect("hidden", "error: --hidden-rows", `<row r="4"`, `<row hidden="1" r="4"`)
}

func TestNumbersAsExcelStoresThem(t *testing.T) {
	const id = "seminar/TORM040331"
	table := func() book {
		return newBook(t, []any{"date", "time", "seats", "room"}, []any{fourthOfMarch, 9.45, 110, 2.2})
	}

	table().expect("room", id+"|110|2.2|09:45", "<v>2.2<", "<v>2.2000000000000002<")
	table().expect("small", id+"|110|0.07|09:45", "<v>2.2<", "<v>7.0000000000000007E-2<")
	table().expect("time", id+"|110|2.2|09:45", "<v>9.45<", "<v>9.4499999999999993<")
	table().expect("seats", id+"|110|2.2|09:45", "<v>110<", "<v>110.00000000000001<")
	table().format("C2", "#,##0").expect("formatted seats", id+"|110|2.2|09:45", "<v>110<", "<v>109.99999999999999<")
	table().expect("a third", `error: value "110.333333333333"`, "<v>110<", "<v>110.33333333333333<")

	newBook(t, []any{"event", "room"}, []any{"TORM040331", "2.2000000000000002"}).
		expect("text", id+"|2.2000000000000002")
}

// wideRows returns the XML of rows that have a cell in the last column.
func wideRows(count int) string {
	return strings.Repeat(`<row><c r="XFD1"><v>1</v></c></row>`, count)
}

func TestMergedCellsHoldForAllTheirRows(t *testing.T) {
	b := newBook(t, []any{"date", "slot", "room"}, []any{fourthOfMarch, "M", "Hall"}, []any{nil, "A"}, []any{nil, "E"})
	b.must(b.MergeCell("Sheet1", "A2", "A4"))
	b.must(b.MergeCell("Sheet1", "C2", "C3"))

	b.expect("merged", "seminar/TORM040331|Hall\nseminar/TORA040331|Hall\nseminar/TORE040331")
}

func TestSeveralSheets(t *testing.T) {
	b := newBook(t, []any{"Read me"}).sheet("Empty").
		sheet("Door", []any{"customer", "event"}, []any{"TORC0001", "TORM040331"}).
		sheet("Spring", []any{"event"}, []any{"TORM040331"}).
		sheet("Old", []any{"event"}, []any{"TORM040321"})
	b.must(b.SetSheetVisible("Old", false))

	b.expect("all", `seminar/TORM040331|TORC0001
seminar/TORM040331
note: ignoring sheet "Sheet1": no header was found: row 1 has "Read me", but a header row must name the columns, `+
		`such as eventID, eventType, capacity, or for guests name, email, status
note: ignoring sheet "Old": it is hidden, and is read only if you select it with --sheet
note: reading the sheets "Door", "Spring"; --sheet chooses one`)

	expect(t, "named", reading(b.bytes(), "old", testOptions()), "seminar/TORM040321")
	expect(t, "unknown", reading(b.bytes(), "Autumn", testOptions()), `error: there is no sheet "Autumn"`)
	newBook(t, []any{"Read me"}).expect("no table", "error: no header was found")
}

// archiveOf returns a zip archive whose parts state their sizes and have no content.
func archiveOf(t *testing.T, sizes map[string]uint64) []byte {
	var data bytes.Buffer
	writer := zip.NewWriter(&data)

	for name, size := range sizes {
		if _, err := writer.CreateRaw(&zip.FileHeader{Name: name, UncompressedSize64: size}); err != nil {
			t.Fatal(err)
		}
	}
	if err := writer.Close(); err != nil {
		t.Fatal(err)
	}
	return data.Bytes()
}

func TestArchivesAreRefusedBeforeTheyAreUnpacked(t *testing.T) {
	for want, sizes := range map[string]map[string]uint64{
		"(.ods)":                {"content.xml": 1},
		"(.xlsb)":               {"xl/workbook.bin": 1},
		"a zip archive":         {"events.csv": 1},
		"the limit is 1024 MiB": {"xl/workbook.xml": 1, "xl/worksheets/sheet1.xml": MaxUnpackedBytes},
		"too large":             {"xl/workbook.xml": 1 << 63, "xl/styles.xml": 1 << 63},
	} {
		expect(t, want, reading(archiveOf(t, sizes), "", testOptions()), "error: "+want)
	}

	whole := newBook(t, []any{"event"}).bytes()
	expect(t, "half", reading(whole[:len(whole)/2], "", testOptions()), "error: damaged or incomplete")
}

func TestPlaceholdersOfFormulasAreRefused(t *testing.T) {
	const zero, formula = "<v>0</v></c>", "<f>Z1</f><v>0</v></c>"
	table := func() book { return newBook(t, []any{"date", "time", "seats"}, []any{"4 Mar 2031", 0, 3}) }
	inCell := []string{`<c r="B2">` + zero, `<c r="B2">` + formula}

	table().expect("computed", "seminar/TORM040331|3|00:00", inCell...)

	uncomputed := table()
	uncomputed.must(uncomputed.SetCalcProps(&excelize.CalcPropsOptions{FullCalcOnLoad: new(true)}))
	uncomputed.expect("as XlsxWriter saves it", "error: column time: the result of the formula was not saved", inCell...)

	newBook(t, []any{"event", "title"}, []any{"TORM040331", 0}).expect("title", "error: was not saved", inCell...)
}

func TestNumbersAsIDs(t *testing.T) {
	read := func(b book) string { return reading(b.bytes(), "", ownOptions()) }
	table := func(customer any) book { return newBook(t, []any{"event", "customer"}, []any{243, customer}) }

	expect(t, "zeros", read(table(7).format("B2", "000")), "seminar/TOR:243|TORC:007")
	expect(t, "thousands", read(table(48213).format("B2", "#,##0")), "seminar/TOR:243|TORC:48213")
	expect(t, "rounded", read(table(int64(12345678901234567))), "error: only 15 digits")
}

func TestSheetWithUnknownHeadings(t *testing.T) {
	b := newBook(t, []any{"Program"}, []any{"Päivä", "Kello"}, []any{fourthOfMarch, "19:00"}).format("A3", "d.m.yyyy")

	expect(t, "asked", reading(b.bytes(), "", ownOptions()), "error: fix: --column 'Päivä=date'")
	expect(t, "told", reading(b.bytes(), "", ownOptions("column=Päivä=date", "column=kello=time")), "seminar/TORE040331|19:00")
}
