package rest_test

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"

	"dems/frontend/rest"
	"dems/test/fakecluster"
)

const writeWorkbook = "POST /v1/workbooks"

func gzipped(text string) string {
	var file bytes.Buffer
	w, _ := gzip.NewWriterLevel(&file, gzip.BestSpeed) // the level is valid, and a buffer never fails
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	return file.String()
}

func TestWorkbookKeepsTextAsText(t *testing.T) {
	const table = `["Name","Order","Seats","Checked in"]` + "\n" +
		`["=1+1;@SUM(A1)","007",2,""]` + "\n" +
		`["Zoë <b>_x0041_","2033-05-15",0,null]` + "\n"
	want := [][]string{{"Name", "Order", "Seats", "Checked in"}, {"=1+1;@SUM(A1)", "007", "2"}, {"Zoë <b>_x0041_", "2033-05-15", "0"}}
	wantTypes := map[string]excelize.CellType{
		"A2": excelize.CellTypeInlineString, "B2": excelize.CellTypeInlineString, "B3": excelize.CellTypeInlineString,
		"C2": excelize.CellTypeUnset, // a number has no type in the file
		"D2": excelize.CellTypeUnset, // nor has a cell that is left out
	}

	s := newSite(t)
	for _, body := range []string{table, gzipped(table)} {
		response, file := s.send(writeWorkbook, body)
		workbook, err := excelize.OpenReader(strings.NewReader(file))
		if err != nil {
			t.Fatalf("%v: %.200s", err, file)
		}
		defer workbook.Close()

		if got, err := workbook.GetRows("List"); err != nil || !slices.EqualFunc(got, want, slices.Equal) {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
		for cell, want := range wantTypes {
			if got, _ := workbook.GetCellType("List", cell); got != want {
				t.Errorf("%s has the type %d, want %d", cell, got, want)
			}
		}
		if got := response.Header.Get("Dems-Length"); got != strconv.Itoa(len(file)) {
			t.Errorf("Dems-Length is %q for %d bytes", got, len(file))
		}
	}
}

func TestWorkbookRefusals(t *testing.T) {
	const heading = `["Name"]` + "\n"
	rowOf := func(text string) string { return `["` + text + `"]` + "\n" }

	s := newSite(t)
	for name, test := range map[string]struct {
		status int
		table  string
	}{
		"no headings":           {400, ""},
		"CSV":                   {400, "Name\nZoe\n"},
		"extra cell":            {400, heading + `["Zoe",1]`},
		"nested value":          {400, heading + `[["Zoe"]]`},
		"text too long":         {400, heading + rowOf(strings.Repeat("Zoe", 11_000))}, // a cell has up to 32,767 characters
		"incomplete gzip":       {400, gzipped(heading + rowOf("Zoe"))[:20]},
		"too many columns":      {413, "[" + strings.Repeat(`"a",`, 256) + `"a"]`},
		"too many cells":        {413, heading + strings.Repeat("[1]\n", 1_200_000)},
		"line too long":         {413, heading + rowOf(strings.Repeat("a", 64<<10))},
		"too large unpacked":    {413, gzipped(heading + strings.Repeat(rowOf(strings.Repeat("a", 1<<10)), 20<<10))},
		"too large when in XML": {413, heading + strings.Repeat(rowOf(strings.Repeat("&", 1<<10)), 4<<10)},
	} {
		response, answer := s.send(writeWorkbook, test.table)
		if response.StatusCode != test.status || strings.Contains(answer, "Zoe") {
			t.Errorf("%s: got %d, %.200s; want %d, without the name", name, response.StatusCode, answer, test.status)
		}
	}
}

// BenchmarkWorkbook converts the guest list of a stadium.
func BenchmarkWorkbook(b *testing.B) {
	var table strings.Builder
	table.WriteString(`["Customer","Ticket","Place","Ticket type","Order","Checked in","Name","Email"]` + "\n")
	for i := range 100_000 {
		fmt.Fprintf(&table, `["TORC:account-%016x",%d,"North, row %d, seat %d","Adult","console-%010d","Sun 15 May, 19:05",`+
			`"Guest Number %[2]d","guest.%[2]d@example.org"]`+"\n", uint64(i)*0x9e3779b97f4a7c15, i, i/100, i%100, i)
	}
	body := gzipped(table.String())

	cluster, err := fakecluster.NewCluster()
	if err != nil {
		b.Fatal(err)
	}
	handler := rest.NewHandler(cluster, rest.Config{})

	b.ReportAllocs()
	for b.Loop() {
		request := httptest.NewRequest(http.MethodPost, "http://127.0.0.1/v1/workbooks", strings.NewReader(body))
		request.Header.Set("Dems-User", "TORM0001")
		response := httptest.NewRecorder()
		handler.ServeHTTP(response, request)
		if response.Code != http.StatusOK {
			b.Fatal(response.Body)
		}
	}
}
