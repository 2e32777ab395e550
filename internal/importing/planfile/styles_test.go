package planfile

import (
	"fmt"
	"maps"
	"math"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// block is the neighbours between two aisles.
type block struct {
	rowName
	labels []string
	points []point
}

func (b block) first() string { return b.labels[0] }

func (b block) last() string { return b.labels[len(b.labels)-1] }

// randomHall has straight or curved rows at any angle. Their numbers go by one or by two, and jump at aisles.
func randomHall(t *rapid.T) (blocks []block) {
	step := rapid.SampledFrom([]int{1, -1, 2}).Draw(t, "step")
	for _, name := range []string{"Pit", "Circle"} {
		angle := float64(rapid.IntRange(0, 23).Draw(t, "angle")) * math.Pi / 12
		bend := rapid.SampledFrom([]float64{0, 0.02, -0.1}).Draw(t, "bend")

		for row := range rapid.IntRange(1, 3).Draw(t, "rows") {
			at, heading, number := point{Y: 2000 * float64(row)}, angle, 41
			advance := func() {
				at, heading, number = at.plus(point{25 * math.Cos(heading), 25 * math.Sin(heading)}), heading+bend, number+step
			}
			for _, length := range rapid.SliceOfN(rapid.IntRange(3, 9), 1, 3).Draw(t, "blocks") {
				b := block{rowName: rowName{name, string(rune('A' + row))}}
				for range length {
					b.labels, b.points = append(b.labels, strconv.Itoa(number)), append(b.points, point{math.Round(at.X), math.Round(at.Y)})
					advance()
				}
				for range rapid.IntRange(1, 4).Draw(t, "aisle") {
					advance()
				}
				blocks = append(blocks, b)
			}
		}
	}
	return blocks
}

// style writes a hall. Only one with a cause may be refused.
type style struct {
	name, cause string
	write       func(*rapid.T, []block) string
}

// tableOf writes the lines that a function gives for each block, after section and row.
func tableOf(header string, linesOf func(block) []string) func(*rapid.T, []block) string {
	return func(t *rapid.T, blocks []block) string {
		isShuffled := strings.HasSuffix(header, "x;y")
		isMerged := !isShuffled && rapid.Bool().Draw(t, "merged")

		var lines []string
		var above rowName
		for _, b := range blocks {
			for _, line := range linesOf(b) {
				shown := b.rowName
				if isMerged && above == shown {
					shown.row = ""
				}
				if isMerged && above.section == shown.section {
					shown.section = ""
				}
				lines, above = append(lines, shown.section+";"+shown.row+";"+line), b.rowName
			}
		}
		if isShuffled {
			lines = rapid.Permutation(lines).Draw(t, "lines")
		}
		return "Section;Row;" + header + "\n" + strings.Join(lines, "\n")
	}
}

// seatsFrom returns each label with its position as seen from a point.
func (b block) seatsFrom(origin point, format string) (seats []string) {
	for i, p := range b.points {
		seats = append(seats, fmt.Sprintf(format, b.labels[i], p.X-origin.X, p.Y-origin.Y))
	}
	return seats
}

func writePretix(t *rapid.T, blocks []block) string {
	var zones []string
	for i, b := range blocks {
		zone, row := point{70 * float64(i), 5}, b.points[1]
		members := fmt.Sprintf(`%q,"position":{"x":%v,"y":%v}`, b.row, row.X, row.Y)
		seats := rapid.Permutation(b.seatsFrom(zone.plus(row), "%s %v %v")).Draw(t, "seats")
		zones = append(zones, zoneOf(b.section, zone, rowOf(members, seats[:2]...), rowOf(members, seats[2:]...)))
	}
	return planOf(rapid.Permutation(zones).Draw(t, "zones")...)
}

var styles = []style{
	{"pretix", "", writePretix},
	{"places", "", tableOf("Seat", func(b block) []string { return b.labels })},
	{"positions", "", tableOf("Seat;x;y", func(b block) []string { return b.seatsFrom(point{}, "%s;%v;%v") })},
	{"lists", "", tableOf("Seats", func(b block) []string { return []string{strings.Join(b.labels, ",") + " |"} })},
	{"counted ranges", "correct one of the two", tableOf("From;To;Seats", func(b block) []string {
		return []string{fmt.Sprint(b.first(), ";", b.last(), ";", len(b.labels))}
	})},
	{"steps", "every number", tableOf("Seats;Step", func(b block) []string {
		return []string{fmt.Sprint(b.first(), "-", b.last(), ";", stepBetween(b.labels[0], b.labels[1]))}
	})},
	{"short ranges", "in the same form", tableOf("Seats", func(b block) []string { return []string{b.row + b.first() + "-" + b.last()} })},
	{"side by side", expectedShape, tableOf("Left;Right", func(b block) []string {
		return []string{b.first() + ";" + strings.Join(b.labels[1:], ",")}
	})},
}

func TestHallArrivesExactlyOrIsRefused(t *testing.T) {
	pair := func(a, b string) string { return min(a, b) + " beside " + max(a, b) }

	for _, s := range styles {
		t.Run(s.name, rapid.MakeCheck(func(t *rapid.T) {
			blocks := randomHall(t)
			file := s.write(t, blocks)
			advice, err := advised(file)
			if err != nil {
				t.Fatal(file, err)
			}
			if advice.Forecast.Blocked() {
				if got := fmt.Sprint(advice.Forecast.Problems.Lines(nil)); s.cause == "" || !strings.Contains(got, s.cause) {
					t.Fatalf("%s\nis refused with %s", file, got)
				}
				return
			}

			want, got, layout := make(map[string]bool), make(map[string]bool), advice.Forecast.Layout
			for _, b := range blocks {
				for i, label := range b.labels {
					if want[b.String()+"/"+label] = true; i > 0 {
						want[pair(b.String()+"/"+b.labels[i-1], b.String()+"/"+label)] = true
					}
				}
			}
			for _, r := range layout.Rows() {
				for i, p := range r.Places {
					if got[layout.Name(p)] = true; i > 0 && layout.Together(r.Places[i-1:i+1]) {
						got[pair(layout.Name(r.Places[i-1]), layout.Name(p))] = true
					}
				}
			}
			if !maps.Equal(got, want) {
				t.Fatalf("%s\ngives with %v\n%s", file, advice.Flags, Draw(layout, ""))
			}
		}))
	}
}
