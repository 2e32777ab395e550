package sheet

import (
	"bufio"
	"context"
	"encoding/csv"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"dems/internal/importing/sheet/when"
)

const (
	plainTable   = "eventID,capacity,title,description\nTORM040331,1200,Café Zoë,\"a, b\nc\"\nTORE050331,30,Jazz,\n"
	plainReading = "seminar/TORM040331|1200|Café Zoë|a, b\nc\nseminar/TORE050331|30|Jazz"
)

func encoded(e encoding.Encoding, text string) string {
	converted, _ := e.NewEncoder().String(text)
	return converted
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	with := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(plainTable) }

	for name, text := range map[string]string{
		"plain":            plainTable,
		"semicolons":       with(", ", ", ", ",", ";"),
		"tabs":             with(", ", ", ", ",", "\t"),
		"pipes":            with(", ", ", ", ",", "|"),
		"sep line":         "sep=;\n" + with(", ", ", ", ",", ";"),
		"CRLF":             with("\n", "\r\n"),
		"CR":               with("\n", "\r"),
		"no last line end": strings.TrimSuffix(plainTable, "\n"),
		"Ctrl-Z":           plainTable + "\x1a",
		"mark":             "\ufeff" + with("eventID", `"eventID"`),
		"UTF-16LE":         encoded(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), plainTable),
		"UTF-16BE":         encoded(unicode.UTF16(unicode.BigEndian, unicode.UseBOM), plainTable),
		"titles":           "Spring; summer; autumn\nEvent,Book fair\n\n" + plainTable,
		"empty rows":       with("\nTOR", "\n\n,,,\n \nTOR") + ",,,\n",
		"comments":         with("\nTOR", "\n# to do\nTOR"),
		"joined files":     with("\nTORE", "\n\ufeffeventID,capacity,title,description\nTORE"),
		"padding":          with(", ", ", ", ",", " , "),
		"empty columns":    with("\nc\"", "\nc\",,", "description", "description,,", "Jazz,", "Jazz,,,"),
		"short row":        with("Jazz,", "Jazz"),
		"other names":      with("eventID", " EVENT ", "capacity", "Seats*", "title", "Sub_ject"),
		"numbers":          with("1200", `"1,200"`, ",30,", ",30.0,"),
		"lower case":       with("TORM", "torm"),
	} {
		expect(t, name, reading([]byte(text), "", testOptions()), plainReading)
	}
}

func TestTables(t *testing.T) {
	const id = "seminar/TORM040331"

	for text, want := range map[string]string{
		"event\nTORM040331":                              id,
		"event,title\n":                                  "",
		"event,title\nTORM040331,5\" disks":              id + `|5" disks`,
		"event\ttitle\nTORM040331\t\"Hamlet\" live":      id + `|"Hamlet" live`,
		"event,title,room\nTORM040331,'=1+1,''x":         id + "|=1+1|'x",
		"event,title,room\nTORM040331,'Tis,=1+1":         id + "|'Tis|=1+1",
		"event;seats\nTORM040331;1.200":                  id + "|1200",
		"day,date,slot\nTue,2031-03-04,M":                id,
		"event,seats,title\nTORM040331,３０,Jazz,":         id + "|30|Jazz",
		"\"Spring\" 2031\nevent\nTORM040331":             id,
		",event\n0,TORM040331":                           id + "\nnote: ignoring column A, which has no heading",
		"customer,event,name\nmtlc0001,TORM040331,Zoë":   id + "|MTLC0001\nnote: ignoring columns: \"name\"",
		"customer,event,date\nMTLC0001,TORM040331,today": id + "|MTLC0001",
		"customer,date,time\nMTLC0001,2031-03-04,9:00":   id + "|MTLC0001",
		"event,type\nTrade Shows/TORM040331,":            "tradeshow/TORM040331",

		"date,time\n2031-03-04,11:59\n2031-03-04,12:00\n2031-03-04,5 PM": id +
			"|11:59\nseminar/TORA040331|12:00\nseminar/TORE040331|17:00",
		"date,slot,time\n2031-03-04,morning,12:30":         id + "|12:30",
		"Date (dd/mm/yyyy),time\n2031-03-04,Morning":       id,
		"start,end time\n2031-03-04 9:00,2031-03-05 1:00":  id + "|09:00|01:00",
		"date,city\n2031-03-04T09:00:00-05:00,montreal":    "seminar/MTLM040331|09:00",
		"date,slot,end time\n2031-03-04 00:00:00,M,24:00":  id + "|00:00",
		"date,slot\n04/03/31,M\n13/03/31,M":                id + "\nseminar/TORM130331",
		"date,slot\n03/04/2031,M\n03/13/2031,M":            id + "\nseminar/TORM130331",
		"date,slot\n03/03/2031,M":                          "seminar/TORM030331",
		"event,date,time\nTORM040331,03/04/2031,19:00":     id + "|19:00",
		"event,opens\nTORM040331,1 March 2031 9:00 AM -05": id + "|2031-03-01T14:00:00Z",

		"":                                          "error: the file is empty",
		"TORM040331,3":                              `error: no header was found: row 1 has "TORM040331", "3"`,
		"Name,Email,Status":                         "error: no rows below the headings",
		"title,seats\nJazz,3":                       "error: no eventID or date column",
		"event,room,location\n":                     `error: "room" (B) and "location" (C) both give the venue`,
		"event,seats\nTORM040331,1,200":             `error: row 2, column C, value "200": the row has more cells`,
		"event,seats\n\nTORM040331,1.200":           `error: row 3, column seats, value "1.200": the point could be a`,
		"event,seats,title\nTORM040331,1,200,":      `error: value "200": the row has more cells`,
		"event,title,room\nTORM040331,Jazz, Blues,": `error: value "Blues": the row has more cells`,
		"event,capacity,seats\n":                    "error: both give the capacity",
		"event,seats\nTORM040331,3\nTotal,3":        `error: row 3, column A, value "Total": this is a row of totals`,
		"event,title\nTORM040331,\"a\nTORE040331,b": "error: the quote that opens this cell is never closed",
		"event,title\nTORM040331,\"a \"b\"\"":       "error: text follows the closing quote",
		"event,title\nTORM040331,\"a\nb\"":          `error: row 2, column title, value "a\nb": title must not contain control characters`,
		"event\nJazz night":                         "error: if the column contains titles, rename it to title",
		"event\nTORM310231":                         "error: a valid date",
		"event,customer\nTORM040331,TORM0001":       "error: enter a customer ID",
		"event,type\nseminar/TORM040331,conference": "error: the column event says seminar",
		"event,date\nTORM040331,2031-03-05":         "error: the event ID has a different date",
		"event,slot\nTORM040331,evening":            "error: the event ID has a different slot",
		"event,city\nTORM040331,OTW":                "error: the event ID has a different city",
		"event,opens\nTORM040331,2031-03-01 09:00":  "error: enter the date, time and offset",
		"date\n2031-03-04":                          "error: the time is missing",
		"date,time\n2031-03-04,7":                   `error: column time, value "7": enter a time of day`,
		"date,time\n2031-03-04 9:00,10:00":          "error: the column date has a different time",
		"date\n2031-03-04T19:00:00Z":                "error: this is UTC",
		"date,slot\n03/04/2031,M":                   "error: 3 April 2031 or 4 March 2031: pass --date-order",
		"date,slot\n13/04/2031,M\n04/14/2031,M":     "error: mixes the orders of day and month: row 2 has dmy",

		"event,title\nTORM040331,Caf\xe9\nTORE040331,Café": "error: line 3 has UTF-8, and line 2 has bytes",
		"event,title\nTORM040331,\x93IRM\xc3\x94 é":        "error: line 2 has UTF-8, and line 2 has bytes",
		"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1":                 "error: an .xls file",
		"\x89PNG\r\n\x1a\n\x00\x00\x00\rIHDR":              "error: neither text nor a workbook",
		"<html><table>":                                    "error: HTML or XML",
	} {
		expect(t, text, reading([]byte(text), "", testOptions()), want)
	}
}

func TestRowThatNamesAnotherOperationIsRefused(t *testing.T) {
	const id, note = "seminar/TORM040331", "\nnote: ignoring columns: \"op\""

	for text, want := range map[string]string{
		"op,event,customer\nbookEvent,TORM040331,MTLC0001":   id + "|MTLC0001" + note,
		"op,event\naddEvent,TORM040331":                      id + note,
		"op,event\n27,TORM040331":                            id + note,
		"event,op\nTORM040331":                               id + note,
		"op,event,customer\ncancelEvent,TORM040331,MTLC0001": `error: row 2, column op, value "cancelEvent"`,
		"op,event\nremoveEvent,TORM040331":                   "error: every row of this table is addEvent",
	} {
		expect(t, text, reading([]byte(text), "", testOptions()), want)
	}
}

func TestDateOrderOverridesTheFile(t *testing.T) {
	options := testOptions()
	options.DateOrder = when.MonthFirst

	expect(t, "ambiguous", reading([]byte("date,slot\n03/04/2031,M"), "", options), "seminar/TORM040331")
	expect(t, "impossible", reading([]byte("date,slot\n13/04/2031,M"), "", options), "error: with --date-order mdy")
}

func TestLinesOfNDJSON(t *testing.T) {
	const start = `{"op":"addEvent","eventID":"TORM040331","eventType":"seminar",`

	for text, want := range map[string]string{
		"\ufeff\r\n" + start + `"capacity":3,"title":"'=1","venue":null}` + "\r\n\r\n": "seminar/TORM040331|3|'=1",

		start + `"capacity":"3"}`:              "error: capacity must be a JSON number",
		start + `"capacity":0}`:                "error: line 1",
		start + `"capacity":3,"seats":3}`:      `error: addEvent has no parameter "seats"`,
		start + `"capacity":3,"capacity":4}`:   "error: duplicate",
		start + `"capacity":3,"key":""}`:       "error: line 1",
		start + "\n" + `"capacity":3}`:         "error: not a complete JSON object",
		"[" + start + `"capacity":3}]`:         "error: a JSON array",
		`{"eventID":"TORM040331"}`:             "error: op must name an operation",
		start + strings.Repeat(" ", 64<<10):    "error: the limit is 64 KiB",
		start + `"capacity":3}` + "\n\n[1]\n":  "error: line 3",
		start + `"capacity":3}` + "\n\nnull\n": "error: line 3",
	} {
		expect(t, Excerpt(text), reading([]byte(text), "", testOptions()), want)
	}
}

func TestLimitsOfText(t *testing.T) {
	large, err := os.Create(filepath.Join(t.TempDir(), "large.csv"))
	if err != nil {
		t.Fatal(err)
	}
	defer large.Close()
	if err := large.Truncate(MaxFileBytes + 1); err != nil {
		t.Fatal(err)
	}

	if _, err := Open(t.Context(), large, "large.csv", ""); !IsLimit(err) || !strings.Contains(err.Error(), "256 MiB") {
		t.Errorf("a large file: %v", err)
	}

	full := &File{Rows: MaxRows, limits: fileLimits}
	more := text{io.NewSectionReader(strings.NewReader(plainTable), 0, int64(len(plainTable))), nil}
	if err := full.readText(more, ""); !IsLimit(err) || !strings.Contains(err.Error(), "too many rows") {
		t.Errorf("a row too many: %v", err)
	}

	long := strings.Repeat("x", maxRowBytes+2)
	expect(t, "line", reading([]byte("event\n"+long), "", testOptions()), "error: row 2, column A")

	open := "event\n\"" + strings.Repeat(long[:1023]+"\n", 1025)
	expect(t, "quote", reading([]byte(open), "", testOptions()), "error: is a quote not closed?")
}

func TestReadingEndsWithTheContext(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	file, err := Open(ctx, strings.NewReader(plainTable), "", "")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	stop()

	if _, err := file.Read(ownOptions("add-types")); !errors.Is(err, context.Canceled) {
		t.Errorf("Read: %v", err)
	}
	for _, data := range []string{plainTable, string(newBook(t, []any{"event"}).bytes())} {
		if _, err := Open(ctx, strings.NewReader(data), "", ""); !errors.Is(err, context.Canceled) {
			t.Errorf("Open: %v", err)
		}
	}
}

func TestSpoolKeepsWhatDoesNotFitIntoMemory(t *testing.T) {
	var s spool
	defer s.close()

	want := strings.Repeat("0123456", spoolMemory/6)
	for part := range slices.Chunk([]byte(want), 100_000) {
		if _, err := s.Write(part); err != nil {
			t.Fatal(err)
		}
	}

	got, err := io.ReadAll(s.contents())
	if err != nil || string(got) != want || s.memory != nil {
		t.Errorf("got %d of %d bytes, %d in memory: %v", len(got), len(want), len(s.memory), err)
	}
}

// FuzzCSV compares the reader with encoding/csv on all that the strict one accepts.
func FuzzCSV(f *testing.F) {
	f.Add(plainTable)
	f.Add("a,\"b\"\"\",\n\n\"\",c")

	f.Fuzz(func(t *testing.T, data string) {
		var got [][]string
		reader := &csvReader{source: bufio.NewReader(strings.NewReader(data)), separator: ',', limits: &fileLimits}
		row, err := reader.next()
		for ; err == nil; row, err = reader.next() {
			var cells []string
			for _, c := range row.cells {
				cells = append(cells, strings.TrimLeft(c.text, " "))
			}
			if len(cells) > 1 || cells[0] != "" {
				got = append(got, cells)
			}
		}

		strict := csv.NewReader(strings.NewReader(data))
		strict.FieldsPerRecord = -1
		want, refusal := strict.ReadAll()
		if refusal != nil || strings.Contains(data, "\r") {
			return
		}

		for _, cells := range want {
			for i := range cells {
				cells[i] = strings.TrimLeft(cells[i], " ")
			}
		}
		want = slices.DeleteFunc(want, func(cells []string) bool { return len(cells) == 1 && cells[0] == "" })
		if err != io.EOF || !slices.EqualFunc(got, want, slices.Equal) {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	})
}

// FuzzFile checks that a file is refused or gives only commands that a cluster can read.
func FuzzFile(f *testing.F) {
	f.Add([]byte(plainTable))
	f.Add([]byte("date;time;city;end time;closes\n4.3.31;7 pm;Ottawa;24:00;13.3.2031 9:00 +01\n"))
	f.Add([]byte("customer\tevent\nMTLC0001\tseminar/TORM040331"))
	f.Add([]byte(`{"op":"holdSeat","customerID":"MTLC0001","eventID":"TORM040331","eventType":"seminar"}`))

	options := testOptions()
	options.Capacity = 5

	f.Fuzz(func(t *testing.T, data []byte) {
		commands, _, _ := commandsOf(data, "file", "", options)
		for _, command := range commands {
			if code := options.Catalogue.Cities.CheckParameters(&command); code != 0 {
				t.Errorf("%+v is %s", command, code)
			}
		}
	})
}

func TestTimesInUTCAreRefusedInEverySpelling(t *testing.T) {
	for _, start := range []string{"2031-03-04 19:00:00+00:00", "2031-03-04 19:00:00+00", "Tue 4 Mar 2031 19:00:00 GMT"} {
		expect(t, start, reading([]byte("start\n"+start), "", testOptions()), "error: this is UTC")
	}

	got := reading([]byte("date,slot\n2031-03-04 00:00:00+00:00,M"), "", testOptions())
	expect(t, "a date alone", got, "seminar/TORM040331")
}

func TestOrderOfDayAndMonth(t *testing.T) {
	const both = "seminar/TORM040331\nseminar/TORM140331"

	for text, want := range map[string]string{
		"date,slot\n０３/０４/２０３１,M\n０３/１４/２０３１,M":              both,
		"Date (MM/DD/YYYY),slot\n03/04/2031,M\n03/14/2031,M": both,
		"Date (dd/mm/yyyy),slot\n03/04/2031,M\n03/14/2031,M": "error: the heading says dmy, but row 3 has mdy",
		"Date [m-d-yy],slot\n3-4-31,M\n14-3-31,M":            "error: the heading says mdy, but row 3 has dmy",
		"Date (dd/mm/yyyy),slot\n03/04/2031,M":               "error: 3 April 2031 or 4 March 2031",
	} {
		expect(t, text, reading([]byte(text), "", testOptions()), want)
	}

	options := testOptions()
	options.DateOrder = when.MonthFirst
	expect(t, "flag", reading([]byte("Date (dd/mm/yyyy),slot\n03/04/2031,M\n03/14/2031,M"), "", options), both)
}

func TestTitlesOfLabelsAndValues(t *testing.T) {
	const (
		door    = "customer,event\nMTLC0001,TORM040331"
		booking = "seminar/TORM040331|MTLC0001"
	)

	for text, want := range map[string]string{
		"Date:,4 March,Venue:,Hall,City:,Toronto\n\n" + door: booking,
		"Event,TORM040331,Date,2031-03-04\nPrinted,2031-01-01\n" + door: booking +
			"\nnote: ignoring the rows above the header in row 3",
		"Event:,Floor,Title:,Notes\nTORM040331,5,Day,": "seminar/TORM040331|Day" +
			"\nnote: ignoring columns: \"Floor\", \"Notes\"",
	} {
		expect(t, text, reading([]byte(text), "", testOptions()), want)
	}
}
