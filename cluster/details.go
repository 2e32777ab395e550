package cluster

import (
	"bytes"
	"encoding/binary"
	"time"
	"unicode/utf8"

	"dems"
	"dems/internal/field"
)

// Feature level 2 has eight event details (title, venue and so on), and uses one byte to say which of them follow. An
// encoding that includes a detail from a later level needs another layout, and begins with one of these marks:
// captionMark in a caption (see captionFields), and detailsMark elsewhere.
//
// In the layout of level 2, either mark would announce a title of 16,383 bytes. That is longer than any valid title, so
// no encoding in that layout begins with a mark.
var (
	detailsMark = []byte{1, 0xff, 0x7f}
	captionMark = detailsMark[1:]
)

// detailSet says which details an encoding includes. It is indexed like field.Table.
type detailSet [field.Count]bool

// setOf calls has with the parameter of each detail, and returns the set of those for which the result is true.
func setOf(has func(dems.Parameter) bool) (set detailSet) {
	for n := range set {
		set[n] = has(dems.Parameter(field.Table[n].Parameter))
	}
	return set
}

// patchBytes returns an upper bound for the bytes that patch adds to an encoded command: its texts, and the details
// after the first eight. The constant in CommandBytes covers the rest.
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

// patchFields encodes or decodes a patch: the set of details that it changes, and then their new values. A nil patch
// changes none.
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

// DetailsFields encodes or decodes d: the set of details that are not empty, and then their values.
func DetailsFields(c *Codec, d *dems.Details) {
	var set detailSet
	if !c.reading {
		set = setOf(d.Has)
	}

	chosenFields(c, &set, d)
	c.Check(!c.reading || set == setOf(d.Has), "an empty detail")
}

// SharedDetailsFields is like DetailsFields, for a pointer that is nil if all details are empty.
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

// chosenFields encodes or decodes set, and then the value in d of each detail that set includes.
func chosenFields(c *Codec, set *detailSet, d *dems.Details) {
	bitmapFields(c, set[:])
	for n, chosen := range set {
		if chosen {
			row := &field.Table[n]
			valueFields(c, row, d.Field(dems.Parameter(row.Parameter)))
		}
	}
}

// bitmapFields encodes or decodes set as a bitmap. If set includes nothing beyond the first eight details, the bitmap
// is one byte. Otherwise it is preceded by detailsMark and its length in bytes, and ends with the last byte that is not
// zero.
func bitmapFields(c *Codec, set []bool) {
	size := bitmapBytes(set)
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
	c.Check(size == bitmapBytes(set), "a set of details that ends with an empty byte")
}

// bitmapBytes returns the length in bytes of the bitmap for set. It is at least 1.
func bitmapBytes(set []bool) int {
	for n := len(set) - 1; n >= field.First; n-- {
		if set[n] {
			return n/8 + 1
		}
	}
	return 1
}

// markFields encodes or decodes an optional mark, and reports whether the mark is present. A writer writes it if needed
// is true. A reader ignores needed, and consumes the mark if it comes next.
//
// A mark is a byte sequence that the next field can never begin with. It lets a later feature level insert a field
// without changing the encoding of values that do not use that field.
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

// valueFields encodes or decodes the detail that row describes. value is the pointer that dems.Details.Field returns
// for it.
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

// captionFields encodes or decodes an event and its caption, the subset of its details that schedules show. The layout
// of level 2 has each of that level's caption fields, even if it is empty. A caption that uses a later detail is
// instead encoded as captionMark followed by DetailsFields.
func captionFields(c *Codec, caption *dems.EventCaption) {
	c.Event(&caption.Event)

	d := caption.Details()
	if markFields(c, captionMark, hasLaterDetail(&d)) {
		DetailsFields(c, &d)
		shown := d.Caption()
		c.Check(hasLaterDetail(&d) && d == shown.Details(), "details that no marked caption has")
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

// hasLaterDetail reports whether d uses a detail that was added after feature level 2, that is, one beyond the first
// eight.
func hasLaterDetail(d *dems.Details) bool {
	for _, row := range field.Table[field.First:] {
		if d.Has(dems.Parameter(row.Parameter)) {
			return true
		}
	}
	return false
}
