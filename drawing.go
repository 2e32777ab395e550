package dems

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Drawing is the picture of a seating plan's hall, for display on a seat map. It has no effect on the booking rules.
// Lengths can be in any unit, as long as it is the same throughout, and colours are in #rrggbb format. A Drawing is
// shared, and must not be modified.
type Drawing struct {
	Positions  []Point                  `json:"positions"`            // the centre of each seat, in the order of the plan's rows
	Shapes     []Shape                  `json:"shapes,omitempty"`     // later shapes are drawn on top of earlier ones
	Categories map[string]CategoryStyle `json:"categories,omitempty"` // keyed by category name
}

// Point is a pair of coordinates, where x increases to the right and y increases downwards.
type Point [2]int32

// Shape is a part of a drawing other than a seat, such as the stage.
type Shape struct {
	Kind     string  `json:"kind"`              // rectangle, ellipse, polygon or text
	At       Point   `json:"at"`                // the centre; a polygon's points are relative to it
	Width    int32   `json:"width,omitzero"`    // for a rectangle or an ellipse
	Height   int32   `json:"height,omitzero"`   // for a rectangle, an ellipse or the letters of a text
	Rotation int32   `json:"rotation,omitzero"` // in degrees, clockwise around At
	Points   []Point `json:"points,omitempty"`
	Text     string  `json:"text,omitzero"`
	Color    string  `json:"color,omitzero"`
	Border   string  `json:"border,omitzero"` // the colour of the border
}

// CategoryStyle specifies how a seat map displays a category.
type CategoryStyle struct {
	Label string `json:"label,omitzero"`
	Color string `json:"color,omitzero"`
}

// IsEmpty reports whether the drawing is nil or has no contents.
func (d *Drawing) IsEmpty() bool {
	return d == nil || len(d.Positions)+len(d.Shapes)+len(d.Categories) == 0
}

const (
	wrongDrawing = `drawing must be null, or have one position for each seat, such as {"positions":[[0,0],[25,0]]}. ` +
		"The drawing and the rows together must not exceed 1 MiB."
	wrongCoordinate = "coordinates and lengths must be whole numbers from -1000000 to 1000000."
	wrongColor      = "a colour must be in #rrggbb format."
	wrongShownText  = "a text or label can have at most 200 characters, without line breaks or other control characters."
)

// checkDrawing validates the plan's drawing. It doesn't check that there is one position for each seat, because
// counting the seats requires compiling the rows. Validate does that.
func (p Plan) checkDrawing() error {
	d := p.Drawing
	if d == nil {
		return nil
	}
	if len(d.Shapes) > MaxShapes || len(d.Categories) > MaxCategories {
		return tooManyShapes()
	}
	if len(d.Positions) > MaxPlaces {
		return Errorf(MalformedRequest, "The drawing has %d positions, but a seating plan can have at "+
			"most %d seats.", len(d.Positions), MaxPlaces)
	}

	if at := slices.IndexFunc(d.Positions, Point.isFar); at >= 0 {
		return Errorf(MalformedRequest, "Position %d of the drawing is out of range: %s", at+1, wrongCoordinate)
	}
	size := rowsBytes(p.Rows) + pointsBytes(d.Positions)
	for i, shape := range d.Shapes {
		if mistake := shape.mistake(); mistake != "" {
			return Errorf(MalformedRequest, "Shape %d of the drawing: %s", i+1, mistake)
		}
		size += len(`{"kind":"","at":[0,0],"height":1},`) + len(shape.Text+shape.Color+shape.Border) + pointsBytes(shape.Points)
	}
	for _, name := range slices.Sorted(maps.Keys(d.Categories)) {
		if mistake := d.Categories[name].mistake(name); mistake != "" {
			return Errorf(MalformedRequest, "Category %.64q of the drawing: %s", name, mistake)
		}
		size += len(name) + len(d.Categories[name].Label)
	}

	// The rows and the drawing share one limit, so that a plan with a drawing still fits the size limits of log entries
	// and of responses.
	if size > MaxPlanBytes {
		return newError(MalformedRequest, "The rows and the drawing together exceed 1 MiB.")
	}
	return nil
}

func tooManyShapes() error {
	return Errorf(MalformedRequest, "A drawing can have at most %d shapes and %d categories.", MaxShapes, MaxCategories)
}

func (p Point) isFar() bool {
	return min(p[0], p[1]) < -MaxCoordinate || max(p[0], p[1]) > MaxCoordinate
}

// pointsBytes returns the size of points in JSON.
func pointsBytes(points []Point) (size int) {
	var buffer [24]byte
	for _, p := range points {
		size += len("[,],") + len(strconv.AppendInt(strconv.AppendInt(buffer[:0], int64(p[0]), 10), int64(p[1]), 10))
	}
	return size
}

// mistake returns a message that says what is wrong with the shape, or "" if it is valid.
func (s *Shape) mistake() string {
	switch {
	case s.At.isFar(), Point{s.Width, s.Height}.isFar(), slices.ContainsFunc(s.Points, Point.isFar):
		return wrongCoordinate
	case s.Rotation < -360 || s.Rotation > 360:
		return "rotation must be a whole number of degrees from -360 to 360."
	case !validColor(s.Color), !validColor(s.Border):
		return wrongColor
	case !validText(s.Text, MaxTitleCharacters, ""):
		return wrongShownText
	}

	switch s.Kind {
	case "rectangle", "ellipse":
		if s.Width < 1 || s.Height < 1 || len(s.Points) > 0 || s.Text != "" {
			return "a rectangle or an ellipse needs a width and a height above 0, and must have neither points nor text."
		}
	case "polygon":
		if len(s.Points) < 2 || len(s.Points) > MaxShapePoints || s.Text != "" {
			return fmt.Sprintf("a polygon needs 2 to %d points, and must have no text.", MaxShapePoints)
		}
	case "text":
		if s.Text == "" || s.Height < 1 || len(s.Points) > 0 {
			return "a text shape needs the text field and a height above 0, and must have no points."
		}
	default:
		return "kind must be rectangle, ellipse, polygon or text."
	}
	return ""
}

func (s CategoryStyle) mistake(name string) string {
	switch {
	case !ValidCategory(name):
		return wrongCategory
	case !validColor(s.Color):
		return wrongColor
	case !validText(s.Label, MaxTitleCharacters, ""):
		return wrongShownText
	}
	return ""
}

func validColor(text string) bool {
	return text == "" || len(text) == len("#rrggbb") && strings.TrimRight(text, "0123456789abcdefABCDEF") == "#"
}

// ParseDrawing parses a JSON object, treating null as an empty drawing. Any error is an *Error. To check the values,
// use Plan.Validate.
func ParseDrawing(text string) (*Drawing, error) {
	drawing := new(Drawing)
	if text == "" || text == "null" {
		return drawing, nil
	}
	if err := screenDrawing(text); err != nil {
		return nil, err
	}

	err := json.Unmarshal([]byte(text), drawing, json.RejectUnknownMembers(true))
	wrong, hasPath := errors.AsType[*json.SemanticError](err)
	switch {
	case hasPath && errors.Is(err, json.ErrUnknownName):
		return nil, Errorf(MalformedRequest, "The drawing has an unknown field at %.80q.", wrong.JSONPointer)
	case hasPath && wrong.JSONPointer != "":
		return nil, wrongValueAt(wrong.JSONPointer)
	case err != nil, drawing.IsEmpty():
		return nil, newError(MalformedRequest, wrongDrawing)
	}
	return drawing, nil
}

// screenDrawing scans text before it is decoded. It rejects an excessive number of objects, because decoding would
// allocate a whole Shape even for {}. It also rejects null, which JavaScript writes for a number that is not finite,
// and which would be decoded as 0.
func screenDrawing(text string) error {
	decoder := jsontext.NewDecoder(strings.NewReader(text))
	for objects := 0; objects <= 2*MaxShapes; {
		switch token, err := decoder.ReadToken(); {
		case err != nil: // the end of text, or a syntax error that decoding will report
			return nil
		case token.Kind() == 'n':
			return wrongValueAt(decoder.StackPointer())
		case token.Kind() == '{':
			objects++
		}
	}
	return tooManyShapes()
}

func wrongValueAt(path jsontext.Pointer) error {
	return Errorf(MalformedRequest, "The drawing has an invalid value at %.80q. Texts and colours must be strings, a position "+
		"must be [x,y], and %s",
		path, wrongCoordinate)
}

// appendJSON appends nothing for nil, and null for an empty drawing.
func (d *Drawing) appendJSON(dst []byte) []byte {
	if d.IsEmpty() {
		return appendIf(dst, d != nil, "null")
	}
	text, _ := json.Marshal(d, json.Deterministic(true), jsontext.AllowInvalidUTF8(true)) // no value can fail
	return append(dst, text...)
}
