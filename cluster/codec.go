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

// Codec either encodes values (a writer) or decodes them (a reader). Each encoded type has one function, by convention
// named ...Fields, that passes pointers to its fields to the Codec in order. A writer appends the values that they
// point to, and a reader stores the decoded values there. Since the same function serves both directions, the encoder
// and the decoder cannot disagree.
//
// Unless stated otherwise, integers are unsigned varints, and a text is its length followed by its bytes.
// docs/internals/formats.md describes all encodings.
//
// A reader accepts only what a writer produces, and allocates at most a small multiple of the size of its input. The
// values that it decodes into must be zero beforehand. After an error, it decodes only zeros, so callers need to check
// for an error only once, at the end.
type Codec struct {
	Sender NodeID // the node that sent the data being decoded, according to its certificate; see From
	// Protocol is the highest feature level that both ends of the connection support. Replies include the fields that
	// were added up to that level.
	Protocol Level
	data     []byte // written so far, or left to read
	reading  bool
	err      error // the first error
}

// NewWriter returns a codec that appends to dst.
func NewWriter(dst []byte) *Codec { return &Codec{data: dst} }

// NewReader returns a codec that decodes data. Byte slices that it decodes share memory with data.
func NewReader(data []byte) *Codec { return &Codec{data: data, reading: true} }

// Reading reports whether c decodes, rather than encodes.
func (c *Codec) Reading() bool { return c.reading }

// Data returns what was written so far, or what is left to read.
func (c *Codec) Data() []byte { return c.data }

// Err returns the first error so far.
func (c *Codec) Err() error { return c.err }

// Finish returns the first error. For a reader, it is also an error if any data is left.
func (c *Codec) Finish() error {
	c.Check(!c.reading || len(c.data) == 0, "trailing data")
	return c.err
}

// Check records an error with the description what if condition is false. A writer continues to write after an error.
func (c *Codec) Check(condition bool, what string) {
	if !condition {
		c.fail(what)
	}
}

// fail records an error, unless one is recorded already. It is a separate function so that Check is small enough for
// the compiler to inline.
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

// From handles a field that holds the ID of the sending node. A writer writes nothing, and a reader sets *node to
// c.Sender. The ID thus comes from the sender's certificate, so a node cannot claim to be another.
func (c *Codec) From(node *NodeID) {
	if c.reading {
		*node = c.Sender
	}
}

// Fixed encodes or decodes exactly len(value) bytes, without a length prefix.
func (c *Codec) Fixed(value []byte) {
	if c.reading {
		copy(value, c.next(len(value)))
	} else {
		c.data = append(c.data, value...)
	}
}

// Uint encodes or decodes a number as a varint. A reader accepts only the shortest encoding of each number.
func (c *Codec) Uint(value *uint64) {
	if !c.reading {
		c.data = binary.AppendUvarint(c.data, *value)
		return
	}
	if len(c.data) > 0 && c.data[0] < 0x80 { // fast path for one byte; after an error, c.data is empty
		*value, c.data = uint64(c.data[0]), c.data[1:]
		return
	}

	number, size := binary.Uvarint(c.data)
	c.Check(size == 1 || size > 1 && c.data[size-1] != 0, "bad varint")
	if c.err == nil {
		*value, c.data = number, c.data[size:]
	}
}

// Uints calls Uint for each of values.
func (c *Codec) Uints(values ...*uint64) {
	for _, value := range values {
		c.Uint(value)
	}
}

// Bytes encodes or decodes up to limit bytes, preceded by their length. The decoded slice shares memory with the
// reader's input.
func (c *Codec) Bytes(value *[]byte, limit int) { Text(c, value, limit) }

// Flag encodes or decodes a boolean as one byte, 0 or 1.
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

// Time encodes or decodes a time as Unix milliseconds. A time before 1970 is encoded as 0.
func (c *Codec) Time(value *time.Time) {
	milliseconds := uint64(max(0, value.UnixMilli()))
	c.Uint(&milliseconds)
	c.Check(milliseconds < 1<<47, "time out of range")
	if c.reading {
		*value = time.UnixMilli(int64(milliseconds & (1<<47 - 1))).UTC()
	}
}

// Node encodes or decodes a node ID, which must be valid.
func (c *Codec) Node(value *NodeID) {
	c.AnyNode(value)
	c.Check(*value != "", "invalid node ID")
}

// AnyNode is like Node, but also accepts "".
func (c *Codec) AnyNode(value *NodeID) {
	Text(c, value, MaxNameBytes)
	c.Check(*value == "" || ValidName(string(*value)), "invalid node ID")
}

// Byte encodes or decodes a number as one byte.
func Byte[T ~uint8](c *Codec, value *T) {
	if !c.reading {
		c.data = append(c.data, byte(*value))
	} else if b := c.next(1); b != nil {
		*value = T(b[0])
	}
}

// Text encodes or decodes a string or byte slice of at most limit bytes, preceded by its length.
func Text[T ~string | ~[]byte](c *Codec, value *T, limit int) {
	count := len(*value)
	Integer(c, &count, limit)
	if c.reading {
		*value = T(c.next(count))
	} else {
		c.data = append(c.data, *value...)
	}
}

// Integer encodes or decodes a number from 0 to limit, as a varint.
func Integer[T ~int | ~int64 | ~uint8 | ~uint32](c *Codec, value *T, limit int) {
	number := uint64(*value) // a negative value becomes very large, and fails the check below
	c.Uint(&number)
	c.Check(number <= uint64(limit), "too large")
	if c.reading && c.err == nil {
		*value = T(number)
	}
}

// List encodes or decodes a list of at most limit elements: their number, and then each one, using the function
// element. An empty list is decoded as nil.
//
// size is a lower bound for the encoded size of an element, in bytes. A reader uses it to reject a count that the
// remaining data cannot hold, before it allocates the list.
func List[T any](c *Codec, list *[]T, limit, size int, element func(*Codec, *T)) {
	count := len(*list)
	Integer(c, &count, limit)
	if c.reading {
		c.Check(count <= len(c.data)/size, "truncated")
		*list = nil
		if c.err == nil && count > 0 {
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

// sampledElements is the number of list elements after which a writer grows its buffer for the rest of the list. It
// assumes the average size so far, plus a small margin. Letting append grow the buffer would copy about five times the
// size of a long list.
const sampledElements = 1024

// Append appends the encoding of value to dst. The function fields defines the encoding.
func Append[T any](dst []byte, value *T, fields func(*Codec, *T)) []byte {
	c := NewWriter(dst)
	fields(c, value)
	return c.data
}

// Decode is the inverse of Append. Its errors begin with what, which should describe the value.
func Decode[T any](data []byte, what string, fields func(*Codec, *T)) (value T, err error) {
	c := NewReader(data)
	fields(c, &value)
	if err := c.Finish(); err != nil {
		var none T
		return none, fmt.Errorf("%s: %w", what, err)
	}
	return value, nil
}
