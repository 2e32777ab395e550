package report

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/net/html"
	"pgregory.net/rapid"

	"dems/cluster"
	"dems/drill/history"
)

// drawn returns the drawing of a page.
func drawn(t rapid.TB, page string) string {
	t.Helper()
	_, rest, found := strings.Cut(page, "<svg ")
	inner, _, closed := strings.Cut(rest, "</svg>")
	if !found || !closed {
		t.Fatal("the page has no drawing")
	}
	return "<svg " + inner + "</svg>\n"
}

// checkDrawing checks that the drawing is XML with a title and a description, and that everything
// lies within it.
func checkDrawing(t rapid.TB, page string) {
	t.Helper()
	text := drawn(t, page)
	decoder := xml.NewDecoder(strings.NewReader(text))
	height, seen := 0.0, map[string]int{}
	for {
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatalf("the drawing is no XML: %v", err)
		}
		element, ok := token.(xml.StartElement)
		if !ok {
			continue
		}
		seen[element.Name.Local]++
		value := func(name string) float64 {
			for _, attribute := range element.Attr {
				if attribute.Name.Local == name {
					number, err := strconv.ParseFloat(attribute.Value, 64)
					if err != nil {
						t.Errorf("%s has %s=%q", element.Name.Local, name, attribute.Value)
					}
					return number
				}
			}
			return 0
		}
		switch element.Name.Local {
		case "svg":
			if _, err := fmt.Sscanf(element.Attr[1].Value, "0 0 1216 %f", &height); err != nil {
				t.Fatalf("the drawing has the size %q", element.Attr[1].Value)
			}
		case "rect":
			x, y, w, h := value("x"), value("y"), value("width"), value("height")
			if x < plotLeft || w <= 0 || x+w > plotRight+0.6 || y < 0 || h <= 0 || y+h > height {
				t.Errorf("a rectangle at %v, %v of %v by %v is outside of the plot", x, y, w, h)
			}
		case "text":
			if x, y := value("x"), value("y"); x < 0 || x > 1216 || y < 0 || y > height {
				t.Errorf("a text stands at %v, %v", x, y)
			}
		}
	}
	if seen["svg"] != 1 || seen["desc"] != 1 || seen["title"] < 1 {
		t.Errorf("the drawing has these elements: %v", seen)
	}
	if wrong := regexp.MustCompile(`NaN|Inf|e[+-]\d`).FindString(strings.Join(regexp.MustCompile(` d="[^"]*"`).FindAllString(text, -1), "")); wrong != "" {
		t.Errorf("a path has %s", wrong)
	}
}

// TestTimeline compares the drawing of a small report with the one in testdata.
func TestTimeline(t *testing.T) {
	golden(t, "testdata/timeline.svg", []byte(drawn(t, rendered(t, "full", fullReport()))))
}

// byClass returns the elements of a class.
func byClass(d document, class string) []*html.Node {
	return d.all(func(node *html.Node) bool { return attribute(node, "class") == class })
}

func TestPositionsInTheTimeline(t *testing.T) {
	report := fullReport()
	report.Seconds = 10 // so that a second is a tenth of the plot
	report.Rounds[0].At, report.Rounds[0].HealedAt, report.Rounds[0].EndedAt = 2, 3, 6
	report.Incidents[0].At = 5
	report.Leaders = []Leader{{Node: "n1", Term: 1, From: 0, To: 4}, {From: 4, To: 5},
		{Node: "n3", Term: 2, From: 5, To: 10}}
	report.Slices = []Slice{
		{From: 0, To: 1, Writes: 60, Reads: 40, P50MS: 1, P99MS: 10, WriteMS: 100, ReadMS: 1}, {From: 1, To: 2, Failed: 1},
		{From: 2, To: 3, Reads: 100, P50MS: 10, P99MS: 100, ReadMS: 100},
	}
	d := checkPage(t, rendered(t, "places", report))
	at := func(node *html.Node) string { return attribute(node, "x") + " " + attribute(node, "width") }
	const second = (plotRight - plotLeft) / 10.0
	stretch := func(from, to float64) string {
		return coordinate(plotLeft+from*second).String() + " " + coordinate((to-from)*second).String()
	}
	for class, want := range map[string]string{"shades": stretch(2, 6), "broken shades": stretch(2, 3)} {
		if got := at(byClass(d, class)[0].FirstChild); got != want {
			t.Errorf("%s: %s, want %s", class, got, want)
		}
	}
	leaders := byClass(d, "node0")
	if got := text(leaders[0]); !strings.Contains(got, "n1 leads in term 1") || !strings.HasSuffix(got, "n1, term 1") {
		t.Errorf("the first leader is %q", got)
	}
	if got := text(byClass(d, "node2")[0]); !strings.Contains(got, "n3 leads in term 2") {
		t.Errorf("the last leader is %q", got)
	}
	if got := text(byClass(d, "nobody")[0]); !strings.Contains(got, "no leader known") {
		t.Errorf("no leader is %q", got)
	}
	if got := attribute(byClass(d, "wary")[0], "d"); got != "M"+coordinate(plotLeft+5*second).String()+" 457m0-5.5l5.5 10h-11z" {
		t.Errorf("the incident is drawn as %s", got)
	}
	paths := map[string]string{}
	for _, node := range d.tags("path") {
		if class := attribute(node, "class"); !strings.Contains(class, "key") {
			paths[class] = attribute(node, "d")
		}
	}
	// 100 a second and 1 to 100 ms fill the panels.
	for class, want := range map[string]string{
		"writes": "M104 108h108.4v78h-108.4z", "reads": "M104 56h108.4v52h-108.4zM320.8 56h108.4v130h-108.4z",
		"failed": "M212.4 182h108.4v4h-108.4z", "p50": "M104 406H212.4M320.8 311H429.2", "p99": "M104 311H212.4M320.8 " +
			"216H429.2",
		"slow writes": "M158.2 216h0", "slow reads": "M158.2 406h0M375 216h0",
	} {
		if paths[class] != want {
			t.Errorf("%s: %s, want %s", class, paths[class], want)
		}
	}
	texts := byClass(d, "texts")[0]
	if got := text(texts.FirstChild); got != "0:00.0 to 0:01.0\nresponses per second: 60 writes, 40 reads\np50 1.00 ms, "+
		"p99 10.0 ms\nslowest write 100 ms, slowest read 1.00 ms" {
		t.Errorf("the first slice is %q", got)
	}
	if got := text(texts.FirstChild.NextSibling.NextSibling); !strings.HasPrefix(got, "0:02.0 to 0:03.0, round 1\n") {
		t.Errorf("the third slice is %q", got)
	}
}

func TestEveryKindOfIncidentIsDrawn(t *testing.T) {
	report := &Report{Seconds: 60}
	for i, kind := range cluster.IncidentKinds() {
		report.Incidents = append(report.Incidents, Incident{At: float64(i), Kind: kind.String(), Detail: "about " +
			kind.String()})
	}
	drawing := text(byClass(checkPage(t, rendered(t, "kinds", report)), "incidents")[0])
	for _, kind := range cluster.IncidentKinds() {
		if !strings.Contains(drawing, "about "+kind.String()) {
			t.Errorf("%s is missing", kind)
		}
	}
}

// TestTimelineOfAnyLength draws drills of up to a day.
func TestTimelineOfAnyLength(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := &Report{Seconds: rapid.Float64Range(0, 90_000).Draw(t, "seconds")}
		var operations []history.Operation
		for range rapid.IntRange(0, 20).Draw(t, "operations") {
			called := rapid.IntRange(0, int(r.Seconds*1000)).Draw(t, "called")
			operations = append(operations, write(called, called+rapid.IntRange(0, 10_000).Draw(t, "took"), history.Answered))
		}
		r.Measure(operations)
		d := checkPage(t, rendered(t, "any", r))
		if ticks := len(byClass(d, "ticks")[0].FirstChild.NextSibling.Data); r.Seconds > 1 && ticks == 0 {
			t.Error("no times are written")
		}
	})
	for least, want := range map[float64]float64{0.1: 1, 3: 5, 5: 5, 50.1: 100, 2e5: 2e5} {
		if got := niceStep(least); got != want {
			t.Errorf("a step of at least %v is %v, want %v", least, got, want)
		}
	}
	for exponent, want := range map[int]string{-3: "1 µs", -1: "100 µs", 0: "1 ms", 2: "100 ms", 3: "1 s", 6: "1,000 s"} {
		if got := decade(exponent); got != want {
			t.Errorf("10^%d ms: %q, want %q", exponent, got, want)
		}
	}
}
