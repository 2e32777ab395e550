package cluster_test

import (
	"bytes"
	"errors"
	"testing"

	"dems/cluster"
)

// taggedRecord has two optional fields before a number that is always present.
type taggedRecord struct {
	note   string
	urgent bool
	count  uint64
}

func taggedRecordFields(c *cluster.Codec, r *taggedRecord) {
	list := c.Tagged()
	if list.Field(1, r.note != "") {
		cluster.Text(c, &r.note, 10)
		c.Check(r.note != "", "an empty note")
	}
	if list.Field(3, r.urgent) && c.Reading() {
		r.urgent = true
	}
	list.End()
	c.Uint(&r.count)
}

func TestTaggedListHasOneEncoding(t *testing.T) {
	for name, c := range map[string]struct {
		record taggedRecord
		want   string
	}{
		"no field has no bytes": {taggedRecord{count: 7}, "\x07"},
		"the first field":       {taggedRecord{note: "hi", count: 7}, "\x85\x00\x01\x02hi\x00\x07"},
		"the last field":        {taggedRecord{urgent: true, count: 7}, "\x85\x00\x03\x00\x07"},
		"both fields":           {taggedRecord{note: "hi", urgent: true, count: 7}, "\x85\x00\x01\x02hi\x03\x00\x07"},
	} {
		encoded := cluster.Append(nil, &c.record, taggedRecordFields)
		decoded, err := cluster.Decode(encoded, "record", taggedRecordFields)
		if string(encoded) != c.want || decoded != c.record || err != nil {
			t.Errorf("%s: got %q, %+v and %v; want %q and %+v", name, encoded, decoded, err, c.want, c.record)
		}
	}
}

func TestTaggedListRejectsOtherEncodings(t *testing.T) {
	for name, data := range map[string]string{
		"no field":            "\x85\x00\x00\x07",
		"an unknown tag":      "\x85\x00\x02\x00\x07",
		"an unknown last tag": "\x85\x00\x03\x04\x00\x07",
		"a repeated tag":      "\x85\x00\x03\x03\x00\x07",
		"descending tags":     "\x85\x00\x03\x01\x02hi\x00\x07",
		"an empty value":      "\x85\x00\x01\x00\x00\x07",
		"no end":              "\x85\x00\x03",
		"two lists":           "\x85\x00\x01\x02hi\x00\x85\x00\x03\x00\x07",
	} {
		if _, err := cluster.Decode([]byte(data), "record", taggedRecordFields); !errors.Is(err, cluster.ErrMalformed) {
			t.Errorf("%s: got %v, want ErrMalformed", name, err)
		}
	}
}

func FuzzTaggedList(f *testing.F) {
	f.Add([]byte("\x85\x00\x01\x02hi\x03\x00\x07"))
	f.Fuzz(func(t *testing.T, data []byte) {
		record, err := cluster.Decode(data, "record", taggedRecordFields)
		if again := cluster.Append(nil, &record, taggedRecordFields); err == nil && !bytes.Equal(again, data) {
			t.Errorf("%q is decoded as %+v, whose encoding is %q", data, record, again)
		}
	})
}
