package report

import (
	"fmt"
	"html/template"
	"math"
	"slices"
	"strconv"
	"strings"

	"dems/cluster"
)

// Coordinates in the drawing, in units of about a pixel. All parts share the time axis, from plotLeft to plotRight. The
// template page/timeline.html draws the fixed parts.
const (
	plotLeft         = 104
	plotRight        = 1188
	letterWidth      = 6.6 // about
	throughputBottom = 186
	throughputHeight = 130
	latencyTop       = 216
	latencyHeight    = 190
	incidentsTop     = 457
	incidentHeight   = 18 // for each kind
)

// coordinate is an x or y value in the drawing. It is printed with at most one decimal.
type coordinate float64

func (p coordinate) String() string {
	return strings.TrimSuffix(strconv.FormatFloat(float64(p), 'f', 1, 64), ".0")
}

// timeline provides the data for the report's plot of throughput, latency and incidents over time.
type timeline struct {
	*Report
	Kinds  []string // those that occurred, in the order of cluster.IncidentKinds; each has a lane
	Bottom int
}

type plot struct {
	Lines []mark                      // horizontal ones
	Paths []struct{ Class, D string } // in the order in which they are drawn
}

// mark is a labelled point on an axis.
type mark struct {
	At    coordinate
	Label string
}

func newTimeline(r *Report) *timeline {
	t := &timeline{Report: r}
	for _, kind := range cluster.IncidentKinds() {
		if slices.ContainsFunc(r.Incidents, func(i Incident) bool { return i.Kind == kind.String() }) {
			t.Kinds = append(t.Kinds, kind.String())
		}
	}
	t.Bottom = incidentsTop - 7 + incidentHeight*len(t.Kinds)
	return t
}

func (t *timeline) X(seconds float64) coordinate {
	return coordinate(plotLeft + min(1, seconds/max(t.Seconds, minSlice.Seconds()))*(plotRight-plotLeft))
}

// Rect returns the attributes of a rectangle that spans the times from and to, and is wide enough to be visible.
func (t *timeline) Rect(from, to float64, y, height int) template.HTMLAttr {
	x := min(t.X(from), plotRight-0.5)
	return template.HTMLAttr(fmt.Sprintf(`x="%v" y="%d" width="%v" height="%d"`, x, y, max(0.5, t.X(to)-x), height))
}

// Colour returns the index of node's colour, which is the same throughout the page. Colours repeat after six nodes.
func (t *timeline) Colour(node string) int { return max(0, slices.Index(t.Nodes, node)) % 6 }

// Fitting returns the first of labels that fits between the times from and to, or "".
func (t *timeline) Fitting(from, to float64, labels ...string) string {
	at := slices.IndexFunc(labels, func(label string) bool {
		return coordinate(len([]rune(label)))*letterWidth+8 <= t.X(to)-t.X(from)
	})
	if at < 0 {
		return ""
	}
	return labels[at]
}

func (t *timeline) Lane(number int) int                { return incidentsTop + incidentHeight*number }
func (t *timeline) Rate(s Slice, counts ...uint64) int { return int(s.rate(counts...)) }

func (s *Slice) rate(counts ...uint64) float64 {
	sum := uint64(0)
	for _, count := range counts {
		sum += count
	}
	return float64(sum) / (s.To - s.From)
}

func (t *timeline) Peak() int {
	peak := 0.0
	for _, s := range t.Slices {
		peak = max(peak, s.rate(s.Writes, s.Reads))
	}
	return int(peak)
}

// Ticks returns evenly spaced marks for the time axis, usually 6 to 15.
func (t *timeline) Ticks() []mark {
	step := 0.1
	for _, next := range []float64{0.2, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200,
		14400, 28800} {
		if t.Seconds/step > 14 {
			step = next
		}
	}
	var ticks []mark
	for i := 0; float64(i)*step <= t.Seconds; i++ {
		at := float64(i) * step
		label := clock(at)
		if step >= 1 {
			label = wholeClock(int(math.Round(at)))
		}
		ticks = append(ticks, mark{t.X(at), label})
	}
	return ticks
}

// Throughput returns the responses of each slice as a column.
func (t *timeline) Throughput() plot {
	most := 1.0
	for _, s := range t.Slices {
		most = max(most, s.rate(s.Writes, s.Reads, s.Failed))
	}
	step := niceStep(most / 3)
	scale := throughputHeight / (math.Ceil(most/step) * step)
	var p plot
	for at := 0.0; at*scale <= throughputHeight+0.5; at += step {
		p.Lines = append(p.Lines, mark{coordinate(throughputBottom - at*scale), number(int(at))})
	}
	columns := make([]strings.Builder, 3)
	for _, s := range t.Slices {
		x := t.X(s.From)
		width := t.X(s.To) - t.X(s.From)
		top := throughputBottom * 1.0
		for part, count := range []uint64{s.Writes, s.Reads, s.Failed} {
			if count > 0 {
				height := s.rate(count) * scale
				top -= height
				seen := max(height, float64(part*2)) // keeps a single read or failure visible
				fmt.Fprintf(&columns[part], "M%v %vh%vv%vh-%vz", x, coordinate(top+height-seen), width, coordinate(seen), width)
			}
		}
	}
	for part, class := range []string{"writes", "reads", "failed"} {
		p.Paths = append(p.Paths, struct{ Class, D string }{class, columns[part].String()})
	}
	return p
}

// niceStep returns 1, 2 or 5 times a power of ten, and at least the given number.
func niceStep(least float64) float64 {
	unit := math.Pow(10, math.Floor(math.Log10(max(least, 1))))
	for _, factor := range []float64{1, 2, 5} {
		if factor*unit >= least {
			return factor * unit
		}
	}
	return 10 * unit
}

// Latency returns latencies on a logarithmic axis: the slowest of each slice as dots, p50 and p99
// as lines with gaps where nothing was answered.
func (t *timeline) Latency() plot {
	least, most := 1.0, 10.0
	for _, s := range t.Slices {
		if s.P50MS > 0 {
			least, most = min(least, s.P50MS), max(most, s.WriteMS, s.ReadMS)
		}
	}
	low, high := math.Floor(math.Log10(least)), math.Ceil(math.Log10(most))
	y := func(ms float64) coordinate {
		return coordinate(latencyTop + latencyHeight*min(1, (high-math.Log10(ms))/(high-low)))
	}
	var p plot
	for exponent := low; exponent <= high; exponent++ {
		p.Lines = append(p.Lines, mark{y(math.Pow(10, exponent)), decade(int(exponent))})
	}
	draw := func(class string, line bool, of func(Slice) float64) {
		var d strings.Builder
		from := "M%v %v"
		for _, s := range t.Slices {
			switch ms := of(s); {
			case ms == 0:
				from = "M%v %v"
			case line:
				fmt.Fprintf(&d, from+"H%v", t.X(s.From), y(ms), t.X(s.To))
				from = "L%v %v"
			default:
				fmt.Fprintf(&d, "M%v %vh0", (t.X(s.From)+t.X(s.To))/2, y(ms))
			}
		}
		p.Paths = append(p.Paths, struct{ Class, D string }{class, d.String()})
	}
	draw("slow reads", false, func(s Slice) float64 { return s.ReadMS })
	draw("slow writes", false, func(s Slice) float64 { return s.WriteMS })
	draw("p99", true, func(s Slice) float64 { return s.P99MS })
	draw("p50", true, func(s Slice) float64 { return s.P50MS })
	return p
}

// decade formats 10^exponent milliseconds as an axis label, such as "100 µs" or "1 s".
func decade(exponent int) string {
	switch {
	case exponent < 0:
		return fmt.Sprintf("%g µs", math.Pow10(exponent+3))
	case exponent < 3:
		return fmt.Sprintf("%g ms", math.Pow10(exponent))
	}
	return number(int(math.Pow10(exponent-3))) + " s"
}

// severities maps kinds of incident to the class that decides their colour and shape.
var severities = map[string]string{
	"accusation": "wary", "verdict": "wary", "suspicion": "wary", "conviction": "bad", "quarantine": "bad",
	"no-majority": "bad", "bug": "bad", "recovery": "good", "readdition": "good",
}

// forms are the SVG paths of the incident markers, by severity. The shapes differ for readers who cannot tell the
// colours apart.
var forms = map[string]string{
	"bad": "m0-6l6 6l-6 6l-6-6z", "wary": "m0-5.5l5.5 10h-11z", "good": "m-5 0a5 5 0 1 0 10 0a5 5 0 1 0-10 0z",
	"": "m-4-4h8v8h-8z",
}
