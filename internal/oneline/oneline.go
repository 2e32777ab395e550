// Package oneline makes the text of another server safe in JSON, in logs and on terminals.
package oneline

import (
	"strings"
	"unicode"
)

// MaxDetailBytes limits the length of the text that describes a problem or an error when one server sends it to another.
const MaxDetailBytes = 1024

// Of returns the first maxBytes of text as valid UTF-8, with a space in place of control characters.
func Of(text string, maxBytes int) string {
	text = strings.ToValidUTF8(text[:min(len(text), maxBytes)], "")
	return strings.Join(strings.FieldsFunc(text, unicode.IsControl), " ")
}
