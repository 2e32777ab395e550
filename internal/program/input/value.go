package input

import (
	"strings"
	"unicode"
)

// IsSpace reports whether a character is white space, such as a no-break space, or one of the
// invisible characters that come along with copied text.
func IsSpace(r rune) bool {
	if r <= unicode.MaxASCII {
		return unicode.IsSpace(r)
	}

	switch r {
	case '\ufeff', '\u200b', '\u2060': // byte order mark, zero-width space, word joiner
		return true
	}
	return unicode.IsSpace(r) || unicode.Is(unicode.Bidi_Control, r)
}

// Trim removes the characters of IsSpace around a value.
func Trim(value string) string {
	return strings.TrimFunc(value, IsSpace)
}

// Unquote trims a value and removes one pair of straight or typographic quotes around it. Values in
// Docker's env files keep their quotes, and so does the output of jq.
func Unquote(value string) string {
	value = Trim(value)

	for _, pair := range [][2]string{{`"`, `"`}, {"'", "'"}, {"“", "”"}, {"‘", "’"}} {
		inner, opened := strings.CutPrefix(value, pair[0])
		inner, closed := strings.CutSuffix(inner, pair[1])
		if opened && closed && !strings.Contains(inner, pair[1]) {
			return Trim(inner)
		}
	}
	return value
}

// List splits a list at commas and line ends. It trims the items and drops the empty ones.
func List(text string) []string {
	separates := func(r rune) bool { return r == ',' || r == '\n' || r == '\r' }

	var items []string
	for item := range strings.FieldsFuncSeq(text, separates) {
		item = Trim(item)
		if item != "" {
			items = append(items, item)
		}
	}
	return items
}
