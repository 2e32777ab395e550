package cluster

import (
	"maps"
	"math"
	"slices"

	"dems"
)

// The minimum encoded sizes of the parts of a drawing.
const (
	minPointBytes = 2
	minShapeBytes = 10
)

// wrappedDrawingFields encodes or decodes the drawing of a seating plan, preceded by its length in bytes.
//
// It uses a separate Codec for the drawing. Passing c to List would make c escape to the heap, which would cost an
// allocation for every command, including those without a drawing.
func wrappedDrawingFields(c *Codec, drawing **dems.Drawing) {
	var data []byte
	if *drawing != nil {
		data = Append(nil, *drawing, drawingFields)
	}
	c.Bytes(&data, MaxPlanEntryBytes)

	if c.reading {
		read, err := Decode(slices.Clone(data), "drawing", drawingFields)
		c.Check(err == nil, "a malformed drawing")
		*drawing = &read
	}
}

func drawingFields(c *Codec, d *dems.Drawing) {
	List(c, &d.Positions, dems.MaxPlaces, minPointBytes, pointFields)
	List(c, &d.Shapes, dems.MaxShapes, minShapeBytes, shapeFields)

	names := slices.Sorted(maps.Keys(d.Categories))
	List(c, &names, dems.MaxCategories, 1, categoryFields)
	if c.reading && names != nil {
		d.Categories = make(map[string]dems.CategoryStyle)
	}
	for i, name := range names {
		c.Check(i == 0 || names[i-1] < name, "categories out of order")
		style := d.Categories[name]
		labelFields(c, &style.Label)
		labelFields(c, &style.Color)
		if c.reading {
			d.Categories[name] = style
		}
	}
}

func shapeFields(c *Codec, s *dems.Shape) {
	labelFields(c, &s.Kind)
	pointFields(c, &s.At)
	zigzagFields(c, &s.Width)
	zigzagFields(c, &s.Height)
	zigzagFields(c, &s.Rotation)
	List(c, &s.Points, dems.MaxShapePoints, minPointBytes, pointFields)
	labelFields(c, &s.Text)
	labelFields(c, &s.Color)
	labelFields(c, &s.Border)
}

func pointFields(c *Codec, p *dems.Point) {
	zigzagFields(c, &p[0])
	zigzagFields(c, &p[1])
}

// zigzagFields encodes or decodes a signed number as a zigzag varint, which has the sign in its lowest bit.
func zigzagFields(c *Codec, value *int32) {
	number := uint64(uint32(*value<<1 ^ *value>>31))
	c.Uint(&number)
	c.Check(number <= math.MaxUint32, "too large")
	if c.reading {
		*value = int32(number>>1) ^ -int32(number&1)
	}
}
