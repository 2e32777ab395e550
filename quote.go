package dems

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// appendQuoted appends any text as a JSON string. City logs and the history contain these bytes, and nodes compare them. So
// it doesn't use encoding/json, whose escapes differ between versions of Go.
func appendQuoted(dst []byte, text string) []byte {
	const (
		withShortEscape = "\"\\\b\f\n\r\t"
		shortEscapes    = `"\bfnrt`
	)

	dst = append(dst, '"')
	for {
		at := strings.IndexFunc(text, mayNeedEscape)
		if at < 0 {
			return append(append(dst, text...), '"')
		}
		dst = append(dst, text[:at]...)

		r, size := utf8.DecodeRuneInString(text[at:])
		switch short := strings.IndexRune(withShortEscape, r); {
		case short >= 0:
			dst = append(dst, '\\', shortEscapes[short])
		case r == utf8.RuneError && size > 1: // the text has the replacement character itself, and not an invalid byte
			dst = utf8.AppendRune(dst, r)
		default:
			dst = fmt.Appendf(dst, `\u%04x`, r)
		}
		text = text[at+size:]
	}
}

func mayNeedEscape(r rune) bool {
	return r < ' ' || r == '"' || r == '\\' || r == '\u2028' || r == '\u2029' || r == utf8.RuneError
}
