package main

import (
	"bytes"
	"image/color"
	"math"
	"slices"
	"strconv"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgsvg"
)

// Sizes, in points.
const (
	pictureWidth, pictureHeight = 660, 346
	legendHeight                = 66
	margin                      = 8
	textSize                    = 11
)

// The picture has no background. Its colours are of medium brightness, so they show on light and on dark
// pages. Shapes tell the curves apart without colours.
var (
	ink       = color.NRGBA{0x79, 0x7e, 0x86, 0xff}
	gridInk   = color.NRGBA{0x79, 0x7e, 0x86, 0x40}
	curveInks = []color.NRGBA{
		{0x2b, 0x7f, 0xe0, 0xff}, {0xb8, 0x5c, 0xc4, 0xff}, {0x14, 0x99, 0x73, 0xff}, {0xd9, 0x6a, 0x10, 0xff},
		{0xd6, 0x45, 0x5d, 0xff},
	}
	curveShapes = []draw.GlyphDrawer{
		draw.CircleGlyph{}, draw.PyramidGlyph{}, draw.BoxGlyph{}, diamondGlyph{}, draw.RingGlyph{},
	}
)

// diamondGlyph is a fourth filled shape. The library's others are too thin to see.
type diamondGlyph struct{}

func (diamondGlyph) DrawGlyph(c *draw.Canvas, style draw.GlyphStyle, at vg.Point) {
	r := style.Radius * 1.25
	c.FillPolygon(style.Color, []vg.Point{
		{X: at.X - r, Y: at.Y}, {X: at.X, Y: at.Y + r}, {X: at.X + r, Y: at.Y}, {X: at.X, Y: at.Y - r},
	})
}

// drawCurves returns an SVG picture of latency against throughput: p50 on the left, p99 on the right.
func drawCurves(points []point) ([]byte, error) {
	left, err := newPanel("median latency (p50)", points, func(p point) float64 { return p.p50 })
	if err != nil {
		return nil, err
	}
	right, err := newPanel("99th percentile (p99)", points, func(p point) float64 { return p.p99 })
	if err != nil {
		return nil, err
	}

	svg := vgsvg.New(pictureWidth, pictureHeight)
	page := draw.Crop(draw.New(svg), margin, -margin, margin, -margin)
	panels := draw.Crop(page, 0, 0, legendHeight, 0)
	tiles := draw.Tiles{Rows: 1, Cols: 2, PadX: 2 * margin}
	left.Draw(tiles.At(panels, 0, 0))
	right.Draw(tiles.At(panels, 1, 0))
	drawLegend(page, points, left.X.Label.TextStyle)

	var picture bytes.Buffer
	if _, err := svg.WriteTo(&picture); err != nil {
		return nil, err
	}

	// Few readers have the font that the text was measured with. Arial and Helvetica have its widths.
	family := "font-family:Liberation Sans"
	return bytes.ReplaceAll(picture.Bytes(), []byte(family), []byte(family+",Arial,Helvetica,sans-serif")), nil
}

// newPanel plots one percentile of every system.
func newPanel(title string, points []point, latency func(point) float64) (*plot.Plot, error) {
	panel := plot.New()
	panel.Title.Text = title
	panel.X.Label.Text = "bookings a second"
	panel.Y.Label.Text = "milliseconds"
	stylePanel(panel)

	for i, curve := range bySystem(points) {
		var places plotter.XYs
		for _, p := range curve {
			places = append(places, plotter.XY{X: p.rate, Y: latency(p)})
		}

		line, marks, err := plotter.NewLinePoints(places)
		if err != nil {
			return nil, err
		}
		line.LineStyle, marks.GlyphStyle = curveStyle(i)
		panel.Add(line, marks)
	}

	scaleAxes(panel, points)
	return panel, nil
}

func stylePanel(panel *plot.Plot) {
	panel.BackgroundColor = nil
	panel.Title.Padding = margin

	styles := []*text.Style{&panel.Title.TextStyle}
	for _, axis := range []*plot.Axis{&panel.X, &panel.Y} {
		axis.Color, axis.Tick.Color = ink, ink
		axis.Label.Padding = margin / 2
		styles = append(styles, &axis.Label.TextStyle, &axis.Tick.Label)
	}
	for _, style := range styles {
		style.Color = ink
		style.Font = font.Font{Typeface: "Liberation", Variant: "Sans", Size: textSize}
	}

	grid := plotter.NewGrid()
	grid.Horizontal.Color, grid.Vertical.Color = gridInk, gridInk
	panel.Add(grid)
}

// scaleAxes gives every panel of the same points the same axes. Both end at round numbers.
func scaleAxes(panel *plot.Plot, points []point) {
	highestRate := 0.0
	fastest, slowest := math.Inf(1), 0.0
	for _, p := range points {
		highestRate = max(highestRate, p.rate)
		fastest, slowest = min(fastest, p.p50, p.p99), max(slowest, p.p50, p.p99)
	}

	const mostSteps = 6
	steps := roundNumbers(highestRate/mostSteps, highestRate/mostSteps)
	step := steps[len(steps)-1]
	var rates plot.ConstantTicks
	for i := range int(math.Ceil(highestRate/step)) + 1 {
		rate := float64(i) * step
		rates = append(rates, plot.Tick{Value: rate, Label: grouped(rate)})
	}
	panel.X.Tick.Marker = rates
	panel.X.Min = 0
	panel.X.Max = rates[len(rates)-1].Value

	var latencies plot.ConstantTicks
	for _, latency := range roundNumbers(fastest, slowest) {
		latencies = append(latencies, plot.Tick{Value: latency, Label: strconv.FormatFloat(latency, 'f', -1, 64)})
	}
	panel.Y.Scale, panel.Y.Tick.Marker = plot.LogScale{}, latencies
	panel.Y.Min, panel.Y.Max = latencies[0].Value, latencies[len(latencies)-1].Value
}

// roundNumbers returns the part of the series 1, 2, 5, 10, 20 that begins below low and ends at high or above.
func roundNumbers(low, high float64) []float64 {
	var numbers []float64
	for exponent := int(math.Floor(math.Log10(low))) - 1; ; exponent++ {
		for _, digit := range []float64{1, 2, 5} {
			number := digit * math.Pow10(exponent)
			if number < low {
				numbers = nil
			}

			numbers = append(numbers, number)
			if number >= high {
				return numbers
			}
		}
	}
}

func curveStyle(curve int) (draw.LineStyle, draw.GlyphStyle) {
	colour := curveInks[curve%len(curveInks)]
	return draw.LineStyle{Color: colour, Width: 1.5},
		draw.GlyphStyle{Color: colour, Radius: 3.5, Shape: curveShapes[curve%len(curveShapes)]}
}

// drawLegend names the curves in rows below the panels, where it hides no point.
func drawLegend(page draw.Canvas, points []point, style text.Style) {
	const (
		sample    = 24
		gap       = 14
		inRow     = 3
		rowHeight = 16
	)
	style.XAlign, style.YAlign = text.XLeft, text.YCenter

	// A reader's fallback font may be wider.
	entryWidth := func(curve []point) vg.Length { return sample + margin + 1.15*style.Width(curve[0].system) + gap }
	drawn, y := 0, page.Min.Y+legendHeight/2+rowHeight/2+2
	for row := range slices.Chunk(bySystem(points), inRow) {
		width := vg.Length(-gap)
		for _, curve := range row {
			width += entryWidth(curve)
		}

		x := page.Center().X - width/2
		for _, curve := range row {
			line, mark := curveStyle(drawn)
			page.StrokeLine2(line, x, y, x+sample, y)
			page.DrawGlyph(mark, vg.Point{X: x + sample/2, Y: y})
			page.FillText(style, vg.Point{X: x + sample + margin, Y: y}, curve[0].system)
			x += entryWidth(curve)
			drawn++
		}
		y -= rowHeight
	}

	connections := connectionsOf(points)
	style.XAlign = text.XCenter
	page.FillText(style, vg.Point{X: page.Center().X, Y: page.Min.Y + textSize/2},
		"connections along each curve: "+strings.ReplaceAll(connections.String(), ",", ", "))
}
