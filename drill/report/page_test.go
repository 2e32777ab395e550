package report

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"
	"pgregory.net/rapid"
)

var pages = flag.String("pages", "", "a folder to write the pages of fake drills to")

// rendered returns a page, and writes it to the folder of -pages.
func rendered(t rapid.TB, name string, report *Report) string {
	t.Helper()
	var page bytes.Buffer
	if err := Page(&page, report); err != nil {
		t.Fatal(err)
	}
	if *pages != "" {
		if err := os.WriteFile(filepath.Join(*pages, name+".html"), page.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return page.String()
}

// document is a parsed page.
type document struct {
	t    rapid.TB
	root *html.Node
}

func parse(t rapid.TB, page string) document {
	t.Helper()
	root, err := html.Parse(strings.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	return document{t, root}
}

// all returns the elements that are wanted, in their order.
func (d document) all(wanted func(*html.Node) bool) (found []*html.Node) {
	for node := range d.root.Descendants() {
		if node.Type == html.ElementNode && wanted(node) {
			found = append(found, node)
		}
	}
	return found
}

func (d document) tags(name string) []*html.Node {
	return d.all(func(node *html.Node) bool { return node.Data == name })
}

func (d document) byID(id string) *html.Node {
	d.t.Helper()
	found := d.all(func(node *html.Node) bool { return attribute(node, "id") == id })
	if len(found) != 1 {
		d.t.Fatalf("%d elements have the ID %q", len(found), id)
	}
	return found[0]
}

// rows returns the texts of a table.
func (d document) rows(id string) (rows [][]string) {
	d.t.Helper()
	table := document{d.t, d.byID("table-" + id)}
	for _, row := range table.tags("tr") {
		var texts []string
		for cell := range row.ChildNodes() {
			if cell.DataAtom == atom.Td || cell.DataAtom == atom.Th {
				texts = append(texts, text(cell))
			}
		}
		rows = append(rows, texts)
	}
	return rows
}

func attribute(node *html.Node, name string) string {
	for _, attribute := range node.Attr {
		if attribute.Key == name {
			return attribute.Val
		}
	}
	return ""
}

// text returns all text of a node, each piece once.
func text(node *html.Node) string {
	var pieces []string
	for below := range node.Descendants() {
		if below.Type == html.TextNode && strings.TrimSpace(below.Data) != "" {
			pieces = append(pieces, strings.TrimSpace(below.Data))
		}
	}
	return strings.Join(pieces, " ")
}

// checkPage checks that a page is complete, loads nothing, runs no script, and has the elements
// that it refers to.
func checkPage(t rapid.TB, page string) document {
	t.Helper()
	d := parse(t, page)
	allowed := strings.Fields(`html head meta link title style body header main section div p h1 h2 h3 span ul li dl dt dd code table
		thead tbody tr th td details summary svg g path rect text desc`)
	ids := map[string]bool{}
	for _, node := range d.all(func(*html.Node) bool { return true }) {
		if !slices.Contains(allowed, node.Data) {
			t.Errorf("there is an element %s", node.Data)
		}
		for _, a := range node.Attr {
			switch {
			case strings.HasPrefix(a.Key, "on") || a.Key == "src" || a.Key == "style" || a.Key == "action":
				t.Errorf("%s has %s=%q", node.Data, a.Key, a.Val)
			case a.Key == "href" && a.Val != "data:,":
				t.Errorf("%s refers to %q", node.Data, a.Val)
			case a.Key == "id" && ids[a.Val]:
				t.Errorf("%q is the ID of several elements", a.Val)
			case a.Key == "id":
				ids[a.Val] = true
			}
		}
	}
	for _, node := range d.all(func(node *html.Node) bool { return attribute(node, "aria-labelledby") != "" }) {
		for label := range strings.FieldsSeq(attribute(node, "aria-labelledby")) {
			if !ids[label] {
				t.Errorf("%s is labelled by %q, which is not there", node.Data, label)
			}
		}
	}
	for _, table := range d.tags("table") {
		rows := d.rows(strings.TrimPrefix(attribute(table, "id"), "table-"))
		for _, row := range rows {
			if len(row) != len(rows[0]) {
				t.Errorf("a row of %s has %d fields: %q", attribute(table, "id"), len(row), row)
			}
		}
	}
	for _, cell := range d.tags("th") {
		if scope := attribute(cell, "scope"); scope != "col" && scope != "row" {
			t.Errorf("a head cell has scope %q", scope)
		}
	}
	if n := len(d.tags("svg")); n != 1 {
		t.Errorf("there are %d drawings", n)
	}
	for _, outside := range []string{"@import", "url(", "ZgotmplZ"} {
		if strings.Contains(page, outside) {
			t.Errorf("the page has %s", outside)
		}
	}
	if first := d.root.FirstChild; first.Type != html.DoctypeNode || !strings.HasSuffix(page, "</html>\n") {
		t.Errorf("the page is not whole: it begins with %v and ends with %.20q", first.Type, page[max(0, len(page)-20):])
	}
	checkDrawing(t, page)
	return d
}

func TestPageOfAPassedDrill(t *testing.T) {
	report := fakeReport(7)
	if !report.Passed {
		t.Fatalf("the fake drill has not passed: %q", report.Objections())
	}
	d := checkPage(t, rendered(t, "passed", report))
	header := text(d.tags("header")[0])
	if want := "✓ PASSED Drill all seed 7 The cluster recovered from every failure, and every check succeeded."; header != want {
		t.Errorf("the header is %q, want %q", header, want)
	}
	if got := text(d.tags("title")[0]); got != "PASSED · drill all · seed 7" {
		t.Errorf("the title is %q", got)
	}
	body := text(d.tags("body")[0])
	for _, want := range []string{
		"Run it again demsctl drill all --seed 7 --duration 1m", "Nodes n1, n2, n3", "Started Sun, 22 Nov 2026 11:35:37 UTC",
		"lost 0 double-applied 0 oversold 0 wrong answers 0 nodes that differ 0 not linearizable 0 undecided 0",
		"sent " + number(report.Operations.Tried), "expected rejections " + number(report.Operations.Refused),
		"write pause " + took(report.Writes.LongestPauseMS),
		"to repair " + took(report.Total().Repair.MaxMS), "history.jsonl",
	} {
		if !strings.Contains(body, want) {
			t.Errorf("the page does not have %q", want)
		}
	}
	if strings.Contains(body, "Not everything is on this page") || strings.Contains(body, "Notes") {
		t.Error("the page has notes or omissions, although the report has none")
	}
}

func TestPageOfAFailedDrill(t *testing.T) {
	report := failedReport(9)
	if report.Passed {
		t.Fatal("the fake drill has passed")
	}
	d := checkPage(t, rendered(t, "failed", report))
	header := text(d.tags("header")[0])
	if want := "✗ FAILED Drill all seed 9 oversold: 2 times not linearizable: 1 of 32 histories undecided: 1 of 32 " +
		"histories"; header != want {
		t.Errorf("the header is %q, want %q", header, want)
	}
	if notes := text(d.byID("notes").Parent); !strings.Contains(notes, "Interrupted after 60 s") {
		t.Errorf("the notes are %q", notes)
	}
	rows := d.rows("invariants")
	if want := []string{
		"oversold", "No event has more bookings than seats. " + strings.Join(report.Invariants[2].Examples, " "), "2",
	}; !slices.Equal(rows[3], want) {
		t.Errorf("the row of the broken invariant is %q", rows[3])
	}
	if last := d.rows("rounds")[7]; last[7] != "not recovered" {
		t.Errorf("the row of the round that did not end is %q", last)
	}
	if row := d.rows("scenarios")[1]; row[0] != "leader-kill" || row[1] != "3 1 not recovered" {
		t.Errorf("the summary of the round that did not end is %q", row)
	}
}

// TestPageOfAContradictoryReport shows that a page says FAILED unless the report has passed without
// objections.
func TestPageOfAContradictoryReport(t *testing.T) {
	broken, undecided := fakeReport(1), fakeReport(1)
	broken.Invariants[0].Broken = 1
	undecided.Passed = false
	for name, report := range map[string]*Report{"broken, but passed": broken, "nothing, but failed": undecided,
		"empty": {Passed: true}} {
		if header := text(checkPage(t, rendered(t, "contradiction", report)).tags("header")[0]); !strings.Contains(header,
			"FAILED") {
			t.Errorf("%s: the header is %q", name, header)
		}
	}
}

func TestTables(t *testing.T) {
	d := checkPage(t, rendered(t, "full", fullReport()))
	for id, want := range map[string][][]string{
		"latency": {
			{"kind", "sent", "answered", "p50", "p99", "p99.9", "slowest", "longest pause"},
			{"writes", "60", "58", "3.00 ms", "40.0 ms", "300 ms", "812 ms", "800 ms"},
			{"reads", "40", "39", "1.00 ms", "4.00 ms", "100 ms", "150 ms", "120 ms"},
		},
		"scenarios": {
			{"scenario", "rounds", "to elect", "to convict", "to repair", "write pause", "read pause", "unanswered"},
			{"leader-kill", "1", "300 ms", "1.20 s", "4.50 s", "800 ms", "120 ms", "3"},
		},
		"rounds": {
			{
				"no.", "at", "scenario", "failure", "to elect", "to convict", "to repair", "to full recovery", "write pause",
				"read pause", "slowest write", "slowest read", "unanswered",
			},
			{
				"1", "0:02.0", "leader-kill 1", "killed the leader n2", "300 ms", "1.20 s", "4.50 s", "4.50 s", "800 ms", "120 ms",
				"812 ms", "150 ms", "3",
			},
		},
		"incidents": {
			{"at", "sequence", "kind", "node", "by", "detail", "round"},
			{"0:02.5", "17", "suspicion", "n2", "n1", "n2 does not answer", "1"},
		},
		"leaders": {{"from", "to", "leader", "term", "duration"}, {"0:00.1", "0:02.0", "n2", "3", "1.90 s"}},
		"invariants": {
			{"invariant", "what must be true", "violations"},
			{"lost", "Every acknowledged booking is still there at the end. booking of MTLC0001", "1"},
			{
				"linearizable", "The operations in each history can be put in an order that explains all of their responses. 4 " +
					"histories with 100 operations checked in 500 ms. group 3", "1",
			},
			{"decided", "Every history was checked within the time limit.", "1"},
		},
	} {
		if got := d.rows(id); !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\n%q, want\n%q", id, got, want)
		}
	}
}

// hostile are texts that would change a page if they were not escaped.
var hostile = []string{
	`</title></text></svg></style><script>alert(1)</script>`, `"><img src=x onerror=alert(1)>`, `' onload='alert(1)`, `--><!--`, `]]>`,
	`{{.Seed}}`, `javascript:alert(1)`, `&lt;&#0;&amp`, "\x00\x1b[2J\x7f\u0085", "\u202eevil\u2066", "\xff\xfe<",
	`</textarea><plaintext>`, strings.Repeat("<", 10_000), "\ufffe\uffff", `<foreignObject>`, `\u003c/script>`,
}

// fill puts texts into every string of a value.
func fill(v reflect.Value, next func() string) {
	switch v.Kind() {
	case reflect.Pointer:
		fill(v.Elem(), next)
	case reflect.String:
		v.SetString(next())
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			return
		}
		for i := range v.NumField() {
			fill(v.Field(i), next)
		}
	case reflect.Slice:
		for i := range v.Len() {
			fill(v.Index(i), next)
		}
	}
}

func TestHostileTextsAreEscaped(t *testing.T) {
	for start, first := range hostile {
		reports := []*Report{fullReport()}
		if start%5 == 0 {
			reports = append(reports, failedReport(2))
		}
		for _, report := range reports {
			i := start
			fill(reflect.ValueOf(report), func() string { i++; return hostile[(i-1)%len(hostile)] })
			report.Scenario = first
			report.Notes = append(report.Notes, hostile...)
			d := checkPage(t, rendered(t, "hostile", report))
			notes := document{t, d.byID("notes").Parent}.tags("li")
			for j, text := range hostile {
				shown := notes[len(report.Notes)-len(hostile)+j]
				if shown.FirstChild.Data != plain(text) || shown.FirstChild.NextSibling != nil {
					t.Errorf("%q is shown as %q", text, shown.FirstChild.Data)
				}
			}
		}
	}
}

// TestPageIsBounded shows that the page of a long drill has the first rows only, and says so.
func TestPageIsBounded(t *testing.T) {
	report := fakeReport(3)
	for i := range 5000 {
		at := 60 + float64(i)
		report.Rounds = append(report.Rounds, Round{Scenario: "pause", At: at, EndedAt: at + 1})
		report.Incidents = append(report.Incidents, Incident{At: at, Kind: "suspicion", Detail: strings.Repeat("x", 1000)})
		report.Leaders = append(report.Leaders, Leader{Node: "n1", From: at, To: at + 1})
	}
	page := rendered(t, "bounded", report)
	d := checkPage(t, page)
	if len(page) > 5<<20 {
		t.Errorf("the page has %d bytes", len(page))
	}
	for id, want := range map[string]int{"rounds": maxRounds, "incidents": maxIncidents, "leaders": maxLeaders} {
		if got := len(d.rows(id)) - 1; got != want {
			t.Errorf("%s has %d rows, want %d", id, got, want)
		}
	}
	omitted := text(d.byID("timeline").Parent)
	for _, want := range []string{"See report.json for the full data", "Of 5,007 rounds, the first 2,000 are shown."} {
		if !strings.Contains(omitted, want) {
			t.Errorf("the page does not say %q, but %q", want, omitted[max(0, len(omitted)-800):])
		}
	}
}

func TestPageIsDeterministic(t *testing.T) {
	report := failedReport(4)
	before, err := json.Marshal(report)
	if err != nil {
		t.Fatal(err)
	}
	if one, another := rendered(t, "same", report), rendered(t, "same", report); one != another {
		t.Error("two pages of one report differ")
	}
	if after := encode(t, report); !bytes.Equal(before, after) {
		t.Error("making a page changes the report")
	}
}

// fullDisk is a writer that always fails.
type fullDisk struct{}

var errFull = errors.New("the disk is full")

func (fullDisk) Write([]byte) (int, error) { return 0, errFull }

func TestPageReturnsWriteErrors(t *testing.T) {
	if err := Page(fullDisk{}, fakeReport(1)); !errors.Is(err, errFull) {
		t.Errorf("error %v", err)
	}
}

// TestContrastOfColours checks that texts and shapes stand out from their background in the
// palettes for light and dark screens and for paper.
func TestContrastOfColours(t *testing.T) {
	palettes := regexp.MustCompile(`:root \{([^}]*)\}`).FindAllStringSubmatch(string(pageStyle), -1)
	if len(palettes) != 3 {
		t.Fatalf("there are %d palettes", len(palettes))
	}
	for i, palette := range palettes {
		colours := map[string]float64{}
		for _, colour := range regexp.MustCompile(`--([a-z0-9-]+): #([0-9a-f]{6})`).FindAllStringSubmatch(palette[1], -1) {
			colours[colour[1]] = luminance(t, colour[2])
		}
		contrast := func(front, back string, least float64) {
			a, aThere := colours[front]
			b, bThere := colours[back]
			if got := (max(a, b) + 0.05) / (min(a, b) + 0.05); !aThere || !bThere || got < least {
				t.Errorf("palette %d: %s on %s has a contrast of %.2f, want %v", i, front, back, got, least)
			}
		}
		for _, back := range []string{"paper", "ground"} {
			for _, letters := range []string{"ink", "soft", "good", "bad", "wary"} {
				contrast(letters, back, 4.5)
			}
			for _, form := range []string{"writes", "reads", "failed", "p50", "p99", "good", "bad", "wary", "soft"} {
				contrast(form, back, 3)
			}
		}
		for _, verdict := range []string{"good", "bad"} {
			contrast(verdict, verdict+"-ground", 4.5)
			contrast("ink", verdict+"-ground", 4.5)
		}
		for node := range 6 {
			contrast("ink", fmt.Sprintf("node%d", node), 4.5)
		}
		contrast("writes", "reads", 2)
	}
}

// luminance returns the relative luminance of a colour, as WCAG defines it.
func luminance(t *testing.T, colour string) float64 {
	t.Helper()
	rgb, err := strconv.ParseUint(colour, 16, 32)
	if err != nil {
		t.Fatal(err)
	}
	sum := 0.0
	for i, weight := range []float64{0.2126, 0.7152, 0.0722} {
		part := float64(rgb>>(16-8*i)&0xff) / 255
		if part <= 0.04045 {
			part /= 12.92
		} else {
			part = math.Pow((part+0.055)/1.055, 2.4)
		}
		sum += weight * part
	}
	return sum
}

func TestTook(t *testing.T) {
	for ms, want := range map[float64]string{
		0: "0 ms", 0.001: "0.00 ms", 1.234: "1.23 ms", 9.994: "9.99 ms", 9.996: "10.0 ms",
		99.94: "99.9 ms", 99.96: "100 ms", 812.5: "812 ms", 999.4: "999 ms", 999.6: "1.00 s", 9994: "9.99 s", 9996: "10.0 s",
		119_900: "119.9 s", 120_000: "2 min 0 s", 125_400: "2 min 5 s", 3_599_900: "1 h 0 min", 7_260_000: "2 h 1 min",
	} {
		if got := took(ms); got != want {
			t.Errorf("%v ms: %q, want %q", ms, got, want)
		}
	}
}

func TestClock(t *testing.T) {
	for seconds, want := range map[float64]string{
		0: "0:00.0", 4.04: "0:04.0", 59.96: "1:00.0", 61.25: "1:01.3", 3599.9: "59:59.9",
		3600: "1:00:00.0", 36_000: "10:00:00.0",
	} {
		if got := clock(seconds); got != want {
			t.Errorf("%v s: %q, want %q", seconds, got, want)
		}
	}
}

func TestNumbers(t *testing.T) {
	for n, want := range map[uint64]string{
		0: "0", 999: "999", 1000: "1,000", 123456: "123,456", 1234567: "1,234,567", math.MaxUint64: "18,446,744,073,709,551,615",
	} {
		if got := number(n); got != want {
			t.Errorf("%d: %q, want %q", n, got, want)
		}
	}
	for _, test := range []struct {
		part, whole uint64
		want        string
	}{
		{0, 0, ""}, {0, 10, "0 %"}, {10, 10, "100 %"}, {1, 1_000_000, "less than 0.01 %"}, {999_999, 1_000_000,
			"more than 99.9 %"},
		{123, 10_000, "1.2 %"}, {456, 1000, "45.6 %"},
	} {
		if got := share(test.part, test.whole); got != test.want {
			t.Errorf("%d of %d: %q, want %q", test.part, test.whole, got, test.want)
		}
	}
	for x, want := range map[float64]string{1: "1", 1.25: "1.2", -0.5: "-0.5", 104: "104"} {
		if got := coordinate(x).String(); got != want {
			t.Errorf("%v: %q, want %q", x, got, want)
		}
	}
}

func TestPlain(t *testing.T) {
	for text, want := range map[string]string{
		"n2 does not answer": "n2 does not answer", "<b>&\"'": "<b>&\"'", "Montréal 東京": "Montréal 東京",
		"two\nlines\tand": "two lines and", "\x1b[31m\x00": "�[31m�", "half \xc3": "half �", "turned \u202etxt": "turned �txt",
		"\ufeff\u200b\uffff": "���", strings.Repeat("é", maxRunes): strings.Repeat("é", maxRunes),
		strings.Repeat("é", maxRunes+1): strings.Repeat("é", maxRunes) + "…",
	} {
		if got := plain(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		text := string(rapid.SliceOf(rapid.Byte()).Draw(t, "bytes")) + rapid.String().Draw(t, "text")
		shown := plain(text)
		var escaped strings.Builder
		if err := xml.EscapeText(&escaped, []byte(shown)); err != nil || strings.ContainsFunc(shown,
			func(r rune) bool { return r < ' ' }) {
			t.Errorf("%q is shown as %q: %v", text, shown, err)
		}
		if plain(shown) != shown && !strings.HasSuffix(shown, "…") {
			t.Errorf("%q becomes %q", shown, plain(shown))
		}
	})
}
