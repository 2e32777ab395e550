package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"dems"
	"dems/internal/field"
)

// longTable returns a table of size details, which repeats the first eight of field.Table. It stands in for the longer
// tables of future versions.
func longTable(size int) []field.Field {
	table := make([]field.Field, size)
	for n := range table {
		table[n] = field.Table[n%field.First]
	}
	return table
}

// record holds values for the details of a longTable. Detail n is stored as detail n%8 of the dems.Details at index
// n/8.
type record struct {
	set   []bool
	parts []dems.Details
}

func newRecord(size int) record { return record{make([]bool, size), make([]dems.Details, (size+7)/8)} }

// fields is like chosenFields, but for a longTable.
func (r record) fields(c *Codec) {
	table := longTable(len(r.set))
	bitmapFields(c, r.set)
	for n, chosen := range r.set {
		if chosen {
			valueFields(c, &table[n], r.parts[n/8].Field(dems.Parameter(table[n].Parameter)))
		}
	}
}

// with sets the details with the given numbers.
func (r record) with(numbers ...int) record {
	for _, n := range numbers {
		r.set[n] = true
		switch value := r.parts[n/8].Field(dems.Parameter(field.Table[n%8].Parameter)).(type) {
		case *string:
			*value = fmt.Sprint(n)
		case *dems.TimeOfDay:
			*value = dems.TimeOfDay(n)
		case *time.Time:
			*value = time.UnixMilli(int64(n)).UTC()
		case *uint32:
			*value = uint32(n)
		}
	}
	return r
}

func (r record) encode() []byte {
	c := NewWriter(nil)
	r.fields(c)
	return c.Data()
}

func decodeRecord(data []byte, size int) (record, error) {
	c, r := NewReader(data), newRecord(size)
	r.fields(c)
	return r, c.Finish()
}

func TestBytesOfAnyNumberOfDetails(t *testing.T) {
	for want, numbers := range map[string][]int{
		"\x00":                          nil,
		"\x81\x010\x07":                 {0, 7},
		"\x01\xff\x7f\x02\x00\x01\x018": {8},
		"\x01\xff\x7f\x09\x02\x00\x00\x00\x00\x00\x00\x00\x80\x011\x47": {1, 71},
	} {
		if got := newRecord(300).with(numbers...).encode(); string(got) != want {
			t.Errorf("fields %v are %q, want %q", numbers, got, want)
		}
	}
}

// TestLongerTablesKeepTheBytes checks that adding a detail does not change the encoding of events that do not use it,
// and that a version without that detail rejects the events that do.
func TestLongerTablesKeepTheBytes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.SampledFrom([]int{8, 9, 16, 17, 64, 65, 130, 1100}).Draw(t, "size")
		numbers := rapid.SliceOf(rapid.IntRange(0, size-1)).Draw(t, "fields")
		written := newRecord(size).with(numbers...)
		data := written.encode()

		read, err := decodeRecord(data, size)
		if err != nil || !reflect.DeepEqual(read, written) {
			t.Fatalf("%+v is read as %+v: %v", written, read, err)
		}
		if longer := newRecord(size + 70).with(numbers...).encode(); !bytes.Equal(longer, data) {
			t.Fatalf("%x becomes %x in a longer table", data, longer)
		}
		if _, err := decodeRecord(newRecord(size+1).with(size).encode(), size); !errors.Is(err, ErrMalformed) {
			t.Fatalf("field %d of a table of %d: %v", size, size, err)
		}

		isShort := size == field.First
		if released := Append(nil, &written.parts[0], DetailsFields); isShort && !bytes.Equal(released, data) {
			t.Fatalf("DetailsFields writes %x, want %x", released, data)
		}
	})
}

var malformedDetails = map[string]string{
	"a mark alone":               "\x01\xff\x7f",
	"no bytes":                   "\x01\xff\x7f\x00",
	"a mark for the first eight": "\x01\xff\x7f\x01\x80\x07",
	"an empty last byte":         "\x01\xff\x7f\x02\x80\x00\x07",
	"a size in two bytes":        "\x01\xff\x7f\x82\x00\x00\x01\x018",
	"more bytes than fields":     "\x01\xff\x7f\xff\xff\xff\xff\x0f",
	"a missing value":            "\x01\xff\x7f\x02\x00\x01",
	"a value beyond its limit":   "\x01\xff\x7f\x02\x00\x80\xff\xff\xff\x01",
}

func TestMalformedDetails(t *testing.T) {
	for name, data := range malformedDetails {
		if _, err := decodeRecord([]byte(data), 100); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s in a long table: %v", name, err)
		}
		if _, err := Decode([]byte(data), "details", DetailsFields); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: %v", name, err)
		}
	}

	caption := "\x02TOR\x01\x1f\x05\x0a" + "\xff\x7f" + "\x01\x01a"
	if _, err := Decode([]byte(caption), "caption", captionFields); !errors.Is(err, ErrMalformed) {
		t.Errorf("a marked caption without a later field: %v", err)
	}
}

// FuzzDetails checks that the decoder accepts only what the encoder writes, for tables of any length.
func FuzzDetails(f *testing.F) {
	for _, data := range malformedDetails {
		f.Add([]byte(data), uint8(100))
	}
	f.Add(newRecord(8).with(0, 3, 5, 7).encode(), uint8(0))
	f.Add(newRecord(12).with(2, 8, 11).encode(), uint8(4))
	f.Add(newRecord(200).with(1, 63, 64, 69, 199).encode(), uint8(192))

	f.Fuzz(func(t *testing.T, data []byte, later uint8) {
		read, err := decodeRecord(data, field.First+int(later))
		switch {
		case err != nil && !errors.Is(err, ErrMalformed):
			t.Fatal(err)
		case err == nil && !bytes.Equal(read.encode(), data):
			t.Fatalf("%x is written again as %x", data, read.encode())
		}
	})
}
