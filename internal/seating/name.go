package seating

import (
	"fmt"
	"iter"
	"strconv"
	"strings"
	"unicode/utf8"
)

// trim removes the blanks around a part. They are listed, because Unicode tables differ between
// versions of Go.
func trim(part string) string { return strings.Trim(part, " \u00a0\u3000") }

// partFault says why a text cannot be a section, a row or a label. It returns "" if it can.
func partFault(part string) string {
	if !utf8.ValidString(part) {
		return "is not UTF-8"
	}
	if utf8.RuneCountInString(part) > MaxPartCharacters {
		return fmt.Sprintf("has more than %d characters", MaxPartCharacters)
	}
	if strings.ContainsFunc(part, isControl) {
		return "has a control character"
	}
	if at := strings.IndexAny(part, "/|,"); at >= 0 {
		return fmt.Sprintf(`"%s" has a "%c", which a seat number cannot contain`, part, part[at])
	}
	return ""
}

func isControl(r rune) bool {
	isC1 := r >= 0x7f && r <= 0x9f
	return r < ' ' || isC1 || r == '\u2028' || r == '\u2029'
}

func splitName(name string) (section, row, label string, ok bool) {
	section, rest, _ := strings.Cut(name, "/")
	row, label, ok = strings.Cut(rest, "/")
	return section, row, label, ok
}

// ValidName reports whether name is "Section/Row/Label" in canonical form: two slashes, a label, and no
// blanks around the parts. The label may be a range.
func ValidName(name string) bool {
	if len(name) > MaxNameBytes {
		return false
	}

	section, row, label, _ := splitName(name)
	for _, part := range [...]string{section, row, label} {
		if !validPart(part) {
			return false
		}
	}
	return label != ""
}

// validPart reports whether a part has no fault and no blanks around it. Every node calls it for every seat of every
// order, so it has a fast path for ASCII letters and digits.
func validPart(part string) bool {
	for i := range len(part) {
		if part[i] < '0' || part[i] > 'z' {
			return part == trim(part) && partFault(part) == ""
		}
	}
	return len(part) <= MaxPartCharacters
}

// CanonicalName removes the blanks around the parts of a name and adds the empty parts that it leaves
// out: "A/7" becomes "/A/7". The result is not always valid.
func CanonicalName(typed string) string {
	parts := strings.SplitN(typed, "/", 3)
	for i, part := range parts {
		parts[i] = trim(part)
	}
	return strings.Repeat("/", 3-len(parts)) + strings.Join(parts, "/")
}

// A series is the labels that one item of a list stands for: a single label, or a range such as 1-16,
// 18-1, 01-12, W1-W4 or A-F.
type series struct {
	kind        seriesKind
	prefix      string // for a single label, the whole label
	first, last int64
	width       int // digits that zeros pad a number to
}

type seriesKind uint8

const (
	single seriesKind = iota
	numbers
	letters
)

const digits = "0123456789"

// parseSeries reads an item without blanks around it. A dash that makes no range is part of a label, as
// in "12-bis". It fails for a range of numbers that lacks its end or overflows.
func parseSeries(item string) (series, bool) {
	from, to, found := strings.Cut(item, "-")
	if !found {
		from, to, found = strings.Cut(item, "–")
	}
	if !found {
		return series{prefix: item}, true
	}

	from, to = trim(from), trim(to)
	if lettersOfOneCase(from, to) {
		return series{kind: letters, first: int64(from[0]), last: int64(to[0])}, true
	}
	prefix := strings.TrimRight(from, digits)
	if prefix == from || prefix != strings.TrimRight(to, digits) {
		return series{prefix: item}, true
	}

	from, to = from[len(prefix):], to[len(prefix):]
	first, errFirst := strconv.ParseInt(from, 10, 64)
	last, errLast := strconv.ParseInt(to, 10, 64)
	width := len(from)
	if last < first {
		width = len(to)
	}
	return series{kind: numbers, prefix: prefix, first: first, last: last, width: width}, errFirst == nil && errLast == nil
}

// FirstLabels returns up to limit labels of a single label or a range, however long that is. A malformed one has none.
func FirstLabels(item string, limit int) iter.Seq[string] {
	return func(yield func(string) bool) {
		trimmed := trim(item)
		labels, ok := parseSeries(trimmed)
		if !ok || trimmed == "" || partFault(trimmed) != "" {
			return
		}

		for i := range min(labels.count(), limit) {
			if !yield(string(labels.appendLabel(nil, i))) {
				return
			}
		}
	}
}

func lettersOfOneCase(from, to string) bool {
	low, high := min(from, to), max(from, to)
	upper := low >= "A" && high <= "Z"
	lower := low >= "a" && high <= "z"
	isLetters := upper || lower
	return len(from) == 1 && len(to) == 1 && isLetters
}

// count returns the number of labels, or MaxPlaces+1 if there are more than that.
func (s series) count() int {
	return int(min(max(s.last-s.first, s.first-s.last), MaxPlaces)) + 1
}

// appendLabel appends label i, counted from 0.
func (s series) appendLabel(dst []byte, i int) []byte {
	value := s.first + int64(i)
	if s.last < s.first {
		value = s.first - int64(i)
	}

	dst = append(dst, s.prefix...)
	switch s.kind {
	case single:
	case letters:
		dst = append(dst, byte(value))
	case numbers:
		var buffer [20]byte
		number := strconv.AppendInt(buffer[:0], value, 10)
		for range s.width - len(number) {
			dst = append(dst, '0')
		}
		dst = append(dst, number...)
	}
	return dst
}
