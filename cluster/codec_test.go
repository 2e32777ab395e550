package cluster_test

import (
	"errors"
	"strings"
	"testing"

	"dems"
	"dems/cluster"
)

func TestReader(t *testing.T) {
	c := cluster.NewReader([]byte("\x05\x02ab\x07\x04rest"))
	var first uint8
	var name string
	var rest []byte
	cluster.Byte(c, &first)
	cluster.Text(c, &name, 2)
	count := 0
	if cluster.Integer(c, &count, 7); first != 5 || name != "ab" || count != 7 || len(c.Data()) != 5 {
		t.Errorf("got %d, %q, %d, and %d bytes are left", first, name, count, len(c.Data()))
	}
	if c.Bytes(&rest, 4); string(rest) != "rest" || c.Finish() != nil {
		t.Errorf("got %q, %v", rest, c.Finish())
	}
}

// TestReaderReturnsZerosAfterAnError shows that callers may check for an error once, at the end.
func TestReaderReturnsZerosAfterAnError(t *testing.T) {
	c := cluster.NewReader([]byte{1, 2, 3})
	var event dems.EventKey
	var number uint64
	var flag bool
	c.Event(&event)
	c.Uint(&number)
	c.Flag(&flag)
	if event != (dems.EventKey{}) || number != 0 || flag || len(c.Data()) != 0 {
		t.Errorf("got %v, %d, %t", event, number, flag)
	}
	err := c.Finish()
	if !errors.Is(err, cluster.ErrMalformed) || !strings.Contains(err.Error(), "truncated") || c.Err() != err {
		t.Errorf("the first error is lost: %v, %v", err, c.Err())
	}
}

// TestWriterContinuesAfterAnError shows that a failed check does not change what is written, so callers must check the
// error.
func TestWriterContinuesAfterAnError(t *testing.T) {
	c, name := cluster.NewWriter([]byte("x")), "abc"
	cluster.Text(c, &name, 2)
	if string(c.Data()) != "x\x03abc" || c.Finish() == nil {
		t.Errorf("%q, %v", c.Data(), c.Finish())
	}
}
