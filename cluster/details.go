package cluster

import (
	"bytes"
	"encoding/binary"
	"time"
	"unicode/utf8"

	"dems"
	"dems/internal/field"
)

// An encoding with a field after the first eight begins with a mark. Without one it has the bytes of
// level 2. A mark reads as a title of 16,383 bytes, so no other encoding begins with it.
var (
	detailsMark = []byte{1, 0xff, 0x7f}
	captionMark = detailsMark[1:]
)

// detailSet says which fields an encoding has, by their numbers.
type detailSet [field.Count]bool

// setOf returns the fields for whose parameters a condition holds.
func setOf(has func(dems.Parameter) bool) (set detailSet) {
	for n := range set {
		set[n] = has(dems.Parameter(field.Table[n].Parameter))
	}
	return set
}

// patchBytes returns an upper bound for the texts of a patch, and for all of its later fields.
func patchBytes(patch *dems.Patch) (size int) {
	size = len(patch.Details.Categories) + len(patch.Details.Plan) + len(patch.Details.Blocked) + len(patch.Details.TicketTypes)
	for n := range field.Table {
		p := dems.Parameter(field.Table[n].Parameter)
		if text, ok := patch.Details.Field(p).(*string); ok {
			size += len(*text)
		}
		if n >= field.First && patch.Changes(p) {
			size += len(detailsMark) + len(detailSet{})/8 + 2*binary.MaxVarintLen64
		}
	}
	return size
}

// patchFields say which details change, and then have their new values. The patch is nil if none does.
func patchFields(c *Codec, patch **dems.Patch) {
	var d dems.Details
	if *patch != nil {
		d = (*patch).Details
	}

	set := setOf((*patch).Changes)
	chosenFields(c, &set, &d)
	if !c.reading {
		return
	}

	changed := make([]dems.Parameter, 0, field.Count)
	for n, changes := range set {
		if changes {
			changed = append(changed, dems.Parameter(field.Table[n].Parameter))
		}
	}
	*patch = dems.NewPatch(d, changed...)
}

// DetailsFields say which details are set, and then have those.
func DetailsFields(c *Codec, d *dems.Details) {
	var set detailSet
	if !c.reading {
		set = setOf(d.Has)
	}

	chosenFields(c, &set, d)
	c.Check(!c.reading || set == setOf(d.Has), "an empty detail")
}

// SharedDetailsFields are DetailsFields for a pointer that is nil if no detail is set.
func SharedDetailsFields(c *Codec, shared **dems.Details) {
	var d dems.Details
	if *shared != nil {
		d = **shared
	}

	DetailsFields(c, &d)
	if c.reading && d != (dems.Details{}) {
		*shared = new(d)
	}
}

// chosenFields are a set of fields and their values.
func chosenFields(c *Codec, set *detailSet, d *dems.Details) {
	setFields(c, set[:])
	for n, chosen := range set {
		if chosen {
			row := &field.Table[n]
			valueFields(c, row, d.Field(dems.Parameter(row.Parameter)))
		}
	}
}

// setFields are a bit for each field of a table of any length: one byte for the first eight, or else
// the mark, the number of bytes, and as many as the last field of the set needs.
func setFields(c *Codec, set []bool) {
	size := setBytes(set)
	if markFields(c, detailsMark, size > 1) {
		Integer(c, &size, (len(set)+7)/8)
		c.Check(size > 1, "a mark without a later detail")
	}

	for i := range size {
		part := set[8*i : min(8*i+8, len(set))]

		var bits byte
		for n, chosen := range part {
			if chosen {
				bits |= 1 << n
			}
		}
		Byte(c, &bits)
		c.Check(bits>>len(part) == 0, "an unknown detail")

		for n := range part {
			part[n] = bits&(1<<n) != 0
		}
	}
	c.Check(size == setBytes(set), "a set of details that ends with an empty byte")
}

// setBytes returns how many bytes the bits of a set need.
func setBytes(set []bool) int {
	for n := len(set) - 1; n >= field.First; n-- {
		if set[n] {
			return n/8 + 1
		}
	}
	return 1
}

// markFields are a mark that may be absent. A writer has it if it is needed. The result says whether
// it is there.
func markFields(c *Codec, mark []byte, needed bool) (marked bool) {
	if c.reading {
		c.data, marked = bytes.CutPrefix(c.data, mark)
		return marked
	}

	if needed {
		c.Fixed(mark)
	}
	return needed
}

// valueFields are the value of one field, given as dems.Details.Field returns it.
func valueFields(c *Codec, row *field.Field, value any) {
	switch value := value.(type) {
	case *string:
		Text(c, value, row.Max*utf8.UTFMax)
	case *dems.TimeOfDay:
		timeOfDayFields(c, value)
	case *time.Time:
		optionalTimeFields(c, value)
	case *uint32:
		Integer(c, value, row.Max)
	case *dems.Date:
		c.Date(value)
	case *dems.Categories:
		Text(c, value, dems.MaxCategories*(dems.MaxOwnNameBytes+len("=1000000,")))
	case *dems.PlanID:
		planIDFields(c, value)
	case *dems.PlaceList:
		Text(c, value, row.Max)
	case *dems.TicketTypes:
		TicketTypesFields(c, value)
	case *bool:
		c.Flag(value)
	default:
		c.Check(false, "no encoding for the detail "+row.Name)
	}
}

func timeOfDayFields(c *Codec, t *dems.TimeOfDay) {
	minutes := uint32(*t)
	Integer(c, &minutes, int(dems.NewTimeOfDay(23, 59)))
	if c.reading {
		*t = dems.TimeOfDay(minutes)
	}
}

// captionFields are the event and the fields that captions have at level 2, set or not. A caption
// with a later field has the mark and DetailsFields instead.
func captionFields(c *Codec, caption *dems.EventCaption) {
	c.Event(&caption.Event)

	d := caption.Details()
	if markFields(c, captionMark, hasLater(&d)) {
		DetailsFields(c, &d)
		shown := d.Caption()
		c.Check(hasLater(&d) && d == shown.Details(), "details that no marked caption has")
	} else {
		for n := range field.First {
			if row := &field.Table[n]; row.Caption {
				valueFields(c, row, d.Field(dems.Parameter(row.Parameter)))
			}
		}
	}

	if c.reading {
		caption.Caption = d.Caption()
	}
}

// hasLater reports whether a field after the first eight is set.
func hasLater(d *dems.Details) bool {
	for _, row := range field.Table[field.First:] {
		if d.Has(dems.Parameter(row.Parameter)) {
			return true
		}
	}
	return false
}
