package planfile

import (
	"cmp"
	"encoding/json/v2"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"dems"
	"dems/internal/importing/importer"
	"dems/internal/importing/sheet"
)

// These are the parts of pretix's seating plan that say how it looks. An area is turned around its position.
type (
	pretixCategory struct {
		Name  string `json:"name"`
		Color string `json:"color"`
	}
	pretixArea struct {
		Shape     string `json:"shape"`
		Color     string `json:"color"`
		Border    string `json:"border_color"`
		Position  point  `json:"position"`
		Rotation  option `json:"rotation"`
		Rectangle struct {
			Width  float64 `json:"width"`
			Height float64 `json:"height"`
		} `json:"rectangle"`
		Circle struct {
			Radius float64 `json:"radius"`
		} `json:"circle"`
		Ellipse struct {
			Radius point `json:"radius"`
		} `json:"ellipse"`
		Polygon struct {
			Points []pretixCorner `json:"points"`
		} `json:"polygon"`
		Text pretixText `json:"text"`
	}
	option       float64 // may be null, which is the default
	pretixCorner point
	pretixText   struct {
		Text     string `json:"text"`
		Color    string `json:"color"`
		Size     option `json:"size"`
		Position point  `json:"position"`
	}
)

// locate returns where a point of the area lies in the hall.
func (a *pretixArea) locate(p point) point {
	sin, cos := math.Sincos(float64(a.Rotation) * math.Pi / 180)
	return a.Position.plus(point{p.X*cos - p.Y*sin, p.X*sin + p.Y*cos})
}

// scale turns the lengths of a file into the whole numbers of a drawing.
type scale float64

// scaleFor enlarges a hall whose places are so close that rounding would show, as in one that is drawn in metres.
func scaleFor(rows []*hallRow) scale { return scale(max(1, math.Ceil(leastStep/stepOf(rows)))) }

// length scales and rounds number. A result that is out of range becomes math.MaxInt32, so that it cannot wrap around
// to a valid coordinate.
func (s scale) length(number float64) int32 {
	if scaled := math.Round(number * float64(s)); math.Abs(scaled) <= dems.MaxCoordinate {
		return int32(scaled)
	}
	return math.MaxInt32
}

func (s scale) point(p point) dems.Point { return dems.Point{s.length(p.X), s.length(p.Y)} }

// positions returns those of all seats, as seen from origin.
func (s scale) positions(rows []*hallRow, origin point) (all []dems.Point) {
	for _, r := range rows {
		for _, seat := range r.seats {
			all = append(all, s.point(seat.position.minus(origin)))
		}
	}
	return all
}

// shapes returns the outline of an area and its text, as far as it has them.
func (a *pretixArea) shapes(s scale) (shapes []dems.Shape) {
	const usualLetters = 16

	rotation := int32(math.Round(math.Mod(float64(a.Rotation), 360)))
	outline := dems.Shape{Kind: a.Shape, At: s.point(a.Position), Rotation: rotation, Color: hexColor(a.Color), Border: hexColor(a.Border)}
	var size point
	switch a.Shape {
	case "rectangle":
		size = point{a.Rectangle.Width, a.Rectangle.Height}
		outline.At = s.point(a.locate(size.times(0.5)))
	case "circle":
		outline.Kind, size = "ellipse", point{2, 2}.times(a.Circle.Radius)
	case "ellipse":
		size = a.Ellipse.Radius.times(2)
	case "polygon":
		for _, corner := range a.Polygon.Points {
			outline.Points = append(outline.Points, s.point(point(corner)))
		}
	}
	if size != (point{}) {
		outline.Width, outline.Height = max(s.length(math.Abs(size.X)), 1), max(s.length(math.Abs(size.Y)), 1)
	}
	if outline.Width > 0 || len(outline.Points) > 1 {
		shapes = append(shapes, outline)
	}

	if text := shownText(a.Text.Text); text != "" {
		shapes = append(shapes, dems.Shape{
			Kind: "text", At: s.point(a.locate(a.Text.Position)), Rotation: rotation, Text: text, Color: hexColor(a.Text.Color),
			Height: cmp.Or(s.length(math.Abs(float64(a.Text.Size))), usualLetters),
		})
	}
	return shapes
}

// shownText makes one line of a text, and cuts it to the length that a drawing takes.
func shownText(text string) string {
	words := strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || unicode.IsControl(r) })
	return fmt.Sprintf("%.*s", dems.MaxTitleCharacters, strings.Join(words, " "))
}

var (
	shortColor = regexp.MustCompile(`^#(\w)(\w)(\w)$`)
	longColor  = regexp.MustCompile(`^#[0-9a-f]{6}$`)
	likeUUID   = regexp.MustCompile(`^[0-9a-f]{8}(?:-?[0-9a-f]{4}){6}$`)
)

// hexColor returns #rrggbb, or "" for anything but that and #rgb.
func hexColor(text string) string {
	return longColor.FindString(shortColor.ReplaceAllString(strings.ToLower(strings.TrimSpace(text)), "#$1$1$2$2$3$3"))
}

// draw gives the plan its drawing, once it has its rows.
func (c *converter) draw(categories []pretixCategory) {
	s := scaleFor(c.rows)
	drawing := &dems.Drawing{Positions: s.positions(c.rows, point{}), Categories: c.styles(categories)}
	for _, area := range c.areas {
		shapes := area.shapes(s)
		drawing.Shapes = append(drawing.Shapes, shapes...)

		if hasOutline := len(shapes) > 0 && shapes[0].Kind != "text"; !hasOutline && area.Shape != "text" {
			c.omit("shapes of an unknown kind or without a size", fmt.Sprintf("the one at x %g, y %g", area.Position.X, area.Position.Y))
		}
		c.checkLooks(area.Text.Text, area.Color, area.Border, area.Text.Color)
	}

	c.admit(drawing)
	if c.Plan.Drawing == nil {
		return
	}
	if overlap := findOverlap(c.rows); overlap != "" {
		c.warn("%s, so customers cannot select all of them on the seat map; move their zones or rows apart in the "+
			"editor", overlap)
	}
}

// checkLooks records an omission if text is too long for a drawing, and for each of colors that it cannot store.
func (c *converter) checkLooks(text string, colors ...string) {
	if utf8.RuneCountInString(strings.Join(strings.Fields(text), " ")) > dems.MaxTitleCharacters {
		c.omit(fmt.Sprintf("text beyond the first %d characters", dems.MaxTitleCharacters), sheet.Excerpt(text))
	}
	for _, color := range colors {
		if hexColor(color) == "" && !slices.Contains([]string{"", "none", "transparent"}, sheet.Fold(color)) {
			c.omit("colours that are not written as #rrggbb", sheet.Excerpt(color))
		}
	}
}

// styles returns the labels and colours of the categories that have seats.
func (c *converter) styles(categories []pretixCategory) map[string]dems.CategoryStyle {
	styles, originals := make(map[string]dems.CategoryStyle), make(map[string]string)
	for _, category := range categories {
		name, isUsed := c.categories[categoryKey(strings.TrimSpace(category.Name))]
		if !isUsed {
			c.omit("categories without seats, which an event can add as standing areas", sheet.Excerpt(category.Name))
			continue
		}
		if first, seen := originals[name]; seen && first != category.Name {
			c.omit("the difference between categories that are spelled alike", sheet.Excerpt(first)+" beside "+sheet.Excerpt(category.Name))
		}
		originals[name] = category.Name

		c.checkLooks(category.Name, category.Color)
		style := dems.CategoryStyle{Label: shownText(category.Name), Color: hexColor(category.Color)}
		if likeUUID.MatchString(name) {
			style.Label = ""
			c.note("some categories have IDs for names, so maps show them by number; name them in the editor")
		}
		styles[name] = style
	}
	return styles
}

// admit adds drawing to the plan. It omits a drawing that is too large, with a note, and reports an invalid one as a
// problem.
func (b *builder) admit(drawing *dems.Drawing) {
	const nameBytes = 1 << 10 // room for a name that the plan may get later

	drawn := b.Plan
	drawn.Drawing = drawing
	if text, _ := json.Marshal(drawn); len(text) > dems.MaxPlanBytes-nameBytes && len(drawing.Shapes) <= dems.MaxShapes {
		b.noteFirst("the drawing is left out: with it the plan has %d KiB, and the limit is %d KiB", len(text)>>10, dems.MaxPlanBytes>>10)
		return
	}

	refusal, invalid := errors.AsType[*dems.Error](drawn.Validate())
	if !invalid || b.Plan.Validate() != nil { // Read reports a mistake of the rows
		b.Plan = drawn
		return
	}
	b.Problems.Add(&sheet.Problem{Location: sheet.Location{Line: 1}, Cause: strings.TrimSuffix(refusal.Detail, "."),
		Fix: &sheet.Flag{Name: importer.FlagSkipInvalid, Why: "leaves out the drawing"}})
	if b.isSpoiled() {
		b.Plan.Rows = nil
	}
}
