// Package safetext makes text from other servers and from users safe in JSON, in logs, on terminals, and in the shell
// commands that are printed for users to copy.
package safetext

import (
	"strings"
	"unicode"
)

// MaxDetailBytes limits the length of the text that describes a problem or an error when one server sends it to another.
const MaxDetailBytes = 1024

// OneLine returns the first maxBytes of text as valid UTF-8, with a space in place of control characters.
func OneLine(text string, maxBytes int) string {
	text = strings.ToValidUTF8(text[:min(len(text), maxBytes)], "")
	return strings.Join(strings.FieldsFunc(text, unicode.IsControl), " ")
}
