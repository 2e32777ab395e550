package main

import (
	"bytes"
	"encoding/xml"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A point is a system, a number of connections, a rate, and the latencies p50 and p99. The three points of "b" with 8
// connections merge into one, which has the median of each figure. Systems keep their order, and their points are sorted
// by connections.
func TestMedianPoints(t *testing.T) {
	got := medianPoints([]point{
		{"b", 8, 100, 1, 9}, {"b", 1, 7, 7, 7}, {"a", 8, 5, 5, 5}, {"b", 8, 900, 2, 4}, {"b", 8, 200, 6, 5},
	})

	want := []point{{"b", 1, 7, 7, 7}, {"b", 8, 200, 2, 5}, {"a", 8, 5, 5, 5}}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestPlotFromData(t *testing.T) {
	dir := t.TempDir()
	data := filepath.Join(dir, "curves.csv")
	// The first name needs quoting in CSV and escaping in SVG. The table shows rounded figures.
	points := []point{{"A, <near>", 1, 317, 2.94, 5}, {"A, <near>", 64, 12345, 10.4, 1200}, {"B", 64, 2701, 21, 60}}
	if err := savePoints(data, points); err != nil {
		t.Fatal(err)
	}

	var stdout, stderr bytes.Buffer
	if err := run(t.Context(), []string{"-plot", "-data", data}, nil, &stdout, &stderr); err != nil {
		t.Fatal(err)
	}
	want := `Bookings a second (p50, p99):

| connections | A, <near> | B |
|---|---|---|
| 1 | 317 (2.9 ms, 5.0 ms) |  |
| 64 | 12,300 (10 ms, 1,200 ms) | 2,700 (21 ms, 60 ms) |
`
	if stdout.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &stdout, want)
	}

	picture, err := os.ReadFile(filepath.Join(dir, "curves.svg"))
	if err != nil {
		t.Fatal(err)
	}
	var svg struct {
		Texts []string `xml:"g>text"`
	}
	if err := xml.Unmarshal(picture, &svg); err != nil {
		t.Fatal(err)
	}
	// "15,000" and "2000" are the axis labels above the highest rate, 12,345, and the highest latency, 1,200.
	for _, text := range []string{"A, <near>", "B", "15,000", "2000", "connections along each curve: 1, 64"} {
		if !slices.Contains(svg.Texts, text) {
			t.Errorf("the picture lacks %q: %q", text, svg.Texts)
		}
	}
	if !bytes.Contains(picture, []byte("sans-serif")) || bytes.Contains(picture, []byte("#FFFFFF")) {
		t.Error("the picture needs a fallback font, and no background")
	}
}

func TestDamagedData(t *testing.T) {
	header := strings.Join(pointColumns, ",") + "\r\n"
	for text, want := range map[string]string{
		"":                                "needs the header",
		header:                            "at least one point",
		header + "a,1,2,3":                "wrong number of fields",
		header + "a,1,2,0,4":              `row 2: p50_ms is "0"`,
		"\uFEFF" + header + "a,1,NaN,3,4": `row 2: bookings_per_second is "NaN"`,
	} {
		data := filepath.Join(t.TempDir(), "curves.csv")
		if err := os.WriteFile(data, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}

		if _, err := loadPoints(data); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

// roundNumbers chooses an axis's ticks. There must be at least two, they must cover low to high, and neither the first
// nor the last may be unnecessary.
func TestRoundNumbers(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for range 1000 {
		low := float64(1+random.IntN(20)) * math.Pow10(random.IntN(6)-2)
		high := low * float64(1+random.IntN(2)*random.IntN(500)) // equals low in half of the cases

		got := roundNumbers(low, high)
		last := len(got) - 1
		if last < 1 || got[0] >= low || got[1] < low || got[last] < high || got[last-1] >= high {
			t.Fatalf("%v to %v: %v", low, high, got)
		}
	}
}
