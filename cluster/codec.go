package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"
)

// ErrMalformed is wrapped by every error of a Codec.
var ErrMalformed = errors.New("malformed")

// Codec writes a binary form or reads one. Each form has one function that names its fields in
// order and serves both ways, so writer and reader cannot differ. Integers are unsigned varints
// unless it says otherwise; a text is its length and its bytes. docs/internals/formats.md draws the forms.
//
// A codec reads exactly what a codec writes, and allocates at most a small multiple of its data.
// After an error it reads only zeros, so callers check once, at the end. Values that are read have
// to be zero before.
type Codec struct {
	Sender NodeID // of what is read, as its certificate says
	// Extended says that both ends of a connection know level 2, so replies have its fields.
	Extended bool
	// Protocol is the highest level that both ends of a connection know. Replies have its fields.
	Protocol Level
	data     []byte // written so far, or left to read
	reading  bool
	err      error // the first one
}

// NewWriter returns a codec that appends to dst.
func NewWriter(dst []byte) *Codec { return &Codec{data: dst} }

// NewReader returns a codec that reads data. Bytes returns parts of data, not copies.
func NewReader(data []byte) *Codec { return &Codec{data: data, reading: true} }

// Reading reports whether the codec reads.
func (c *Codec) Reading() bool { return c.reading }

// Data returns what was written so far, or what is left to read.
func (c *Codec) Data() []byte { return c.data }

// Err returns the first error so far.
func (c *Codec) Err() error { return c.err }

// Finish returns the first error. Data that was not read is one, too.
func (c *Codec) Finish() error {
	c.Check(!c.reading || len(c.data) == 0, "trailing data")
	return c.err
}

// Check records an error unless a condition holds. It does not change what a codec writes.
func (c *Codec) Check(condition bool, what string) {
	if !condition {
		c.fail(what)
	}
}

// fail records an error, unless there is one. It is apart from Check so that the compiler inlines that.
func (c *Codec) fail(what string) {
	if c.err != nil {
		return
	}
	c.err = fmt.Errorf("%s: %w", what, ErrMalformed)
	if c.reading {
		c.data = nil
	}
}

// next reads count bytes, or returns nil if there are fewer.
func (c *Codec) next(count int) []byte {
	c.Check(count <= len(c.data), "truncated")
	if c.err != nil {
		return nil
	}
	value := c.data[:count]
	c.data = c.data[count:]
	return value
}

// From is for the field that names the sender. It is not sent: the certificate is believed.
func (c *Codec) From(node *NodeID) {
	if c.reading {
		*node = c.Sender
	}
}

// Fixed is for bytes whose number both sides know.
func (c *Codec) Fixed(value []byte) {
	if c.reading {
		copy(value, c.next(len(value)))
	} else {
		c.data = append(c.data, value...)
	}
}

// Uint is for any number.
func (c *Codec) Uint(value *uint64) {
	if !c.reading {
		c.data = binary.AppendUvarint(c.data, *value)
		return
	}
	if len(c.data) > 0 && c.data[0] < 0x80 { // most numbers are small, and after an error there is no data
		*value, c.data = uint64(c.data[0]), c.data[1:]
		return
	}

	number, size := binary.Uvarint(c.data)
	c.Check(size == 1 || size > 1 && c.data[size-1] != 0, "bad varint")
	if c.err == nil {
		*value, c.data = number, c.data[size:]
	}
}

// Uints is for several numbers.
func (c *Codec) Uints(values ...*uint64) {
	for _, value := range values {
		c.Uint(value)
	}
}

// Bytes is for at most limit bytes after their length. Bytes that are read are part of the codec's
// data.
func (c *Codec) Bytes(value *[]byte, limit int) { Text(c, value, limit) }

// Flag is for one byte, 0 or 1.
func (c *Codec) Flag(value *bool) {
	number := byte(0)
	if *value {
		number = 1
	}
	Byte(c, &number)
	c.Check(number <= 1, "a flag that is neither 0 nor 1")
	if c.reading {
		*value = number == 1
	}
}

// Time is for a time in Unix milliseconds. Times before 1970 become 0.
func (c *Codec) Time(value *time.Time) {
	milliseconds := uint64(max(0, value.UnixMilli()))
	c.Uint(&milliseconds)
	c.Check(milliseconds < 1<<47, "time out of range")
	if c.reading {
		*value = time.UnixMilli(int64(milliseconds & (1<<47 - 1))).UTC()
	}
}

// Node is for a node's ID, which must be valid.
func (c *Codec) Node(value *NodeID) {
	c.AnyNode(value)
	c.Check(*value != "", "invalid node ID")
}

// AnyNode is for a node's ID, or "".
func (c *Codec) AnyNode(value *NodeID) {
	Text(c, value, MaxNameBytes)
	c.Check(*value == "" || ValidName(string(*value)), "invalid node ID")
}

// Byte is for a number that takes one byte.
func Byte[T ~uint8](c *Codec, value *T) {
	if !c.reading {
		c.data = append(c.data, byte(*value))
	} else if b := c.next(1); b != nil {
		*value = T(b[0])
	}
}

// Text is for a text of at most limit bytes.
func Text[T ~string | ~[]byte](c *Codec, value *T, limit int) {
	count := len(*value)
	Integer(c, &count, limit)
	if c.reading {
		*value = T(c.next(count))
	} else {
		c.data = append(c.data, *value...)
	}
}

// Integer is for a number from 0 to limit.
func Integer[T ~int | ~int64 | ~uint8 | ~uint32](c *Codec, value *T, limit int) {
	number := uint64(*value) // a negative one becomes very large
	c.Uint(&number)
	c.Check(number <= uint64(limit), "too large")
	if c.reading && c.err == nil {
		*value = T(number)
	}
}

// List is for at most limit elements that have at least size bytes each. An empty list is read as
// nil. No memory is allocated for elements that cannot be there.
func List[T any](c *Codec, list *[]T, limit, size int, element func(*Codec, *T)) {
	count := len(*list)
	Integer(c, &count, limit)
	if c.reading {
		c.Check(count <= len(c.data)/size, "truncated")
		if *list = nil; c.err == nil && count > 0 {
			*list = make([]T, count)
		}
	}

	start := len(c.data)
	for i := range *list {
		if i == sampledElements && !c.reading {
			sampled := len(c.data) - start
			c.data = slices.Grow(c.data, (sampled/sampledElements+4)*(count-i))
		}
		element(c, &(*list)[i])
	}
}

// sampledElements is after how many elements a writer makes room for the rest of a list, and a little more.
// Appending alone would copy a long list five times over.
const sampledElements = 1024

// Append appends the binary form of a value, given the function for its fields.
func Append[T any](dst []byte, value *T, fields func(*Codec, *T)) []byte {
	c := NewWriter(dst)
	fields(c, value)
	return c.data
}

// Decode is the inverse of Append. The text in what describes the value in errors.
func Decode[T any](data []byte, what string, fields func(*Codec, *T)) (value T, err error) {
	c := NewReader(data)
	fields(c, &value)
	if err := c.Finish(); err != nil {
		var none T
		return none, fmt.Errorf("%s: %w", what, err)
	}
	return value, nil
}
