package dems

import (
	"cmp"
	"strconv"
	"strings"
)

// Position is a place in the order of all changes, written 812.17. The zero Position, written 0, is
// the beginning.
type Position struct {
	Index uint64 // of the log entry
	Place uint32 // within the entry
}

// ParsePosition parses the form that String returns, with spaces around it.
func ParsePosition(text string) (Position, bool) {
	text = canonical(text)
	if text == "0" {
		return Position{}, true
	}

	indexText, placeText, _ := strings.Cut(text, ".")
	index, indexErr := strconv.ParseUint(indexText, 10, 64)
	place, placeErr := strconv.ParseUint(placeText, 10, 32)
	if indexErr != nil || placeErr != nil {
		return Position{}, false
	}
	return Position{Index: index, Place: uint32(place)}, true
}

// IsZero reports whether the position is the beginning.
func (p Position) IsZero() bool { return p == Position{} }

// Compare orders positions as the changes were made.
func (p Position) Compare(other Position) int {
	if p.Index != other.Index {
		return cmp.Compare(p.Index, other.Index)
	}
	return cmp.Compare(p.Place, other.Place)
}

// String returns the index and the place with a full stop between them, or 0.
func (p Position) String() string { return string(p.AppendText(nil)) }

// AppendText appends the text of String to dst.
func (p Position) AppendText(dst []byte) []byte {
	dst = strconv.AppendUint(dst, p.Index, 10)
	if p.IsZero() {
		return dst
	}
	return strconv.AppendUint(append(dst, '.'), uint64(p.Place), 10)
}

// MarshalText returns the text of String.
func (p Position) MarshalText() ([]byte, error) { return p.AppendText(nil), nil }

// UnmarshalText is the inverse of MarshalText.
func (p *Position) UnmarshalText(text []byte) error {
	return unmarshal(p, text, ParsePosition, newError(MalformedRequest, "A position is written as in 812.17, or is 0."))
}
