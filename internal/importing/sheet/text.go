package sheet

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/width"

	"dems/internal/field"
)

// plainDigits narrows the digits that keyboards for Japanese and Chinese type in full width.
func plainDigits(text string) string {
	if utf8.RuneCountInString(text) == len(text) {
		return text
	}
	return width.Fold.String(text)
}

func isControl(r rune) bool { return r < ' ' || r >= 0x7f && r <= 0x9f }

// restoreWindows1252 repairs text in which an application has mistaken Windows-1252 for Latin-1: it maps U+0080 to
// U+009F back to the intended characters. The five that Windows-1252 does not define are kept.
func restoreWindows1252(text string) string {
	return strings.Map(func(r rune) rune {
		if r < 0x80 || r > 0x9f || charmap.Windows1252.DecodeByte(byte(r)) == utf8.RuneError {
			return r
		}
		return charmap.Windows1252.DecodeByte(byte(r))
	}, text)
}

// textError says why a text does not fit its field.
type textError struct {
	kind, cause string
}

func (e *textError) Error() string { return e.cause }

// kindOf returns the Problem.Kind of an error.
func kindOf(err error) string {
	if wrong, ok := errors.AsType[*textError](err); ok {
		return wrong.kind
	}
	return ""
}

func isForbiddenIn(row *field.Field, r rune) bool {
	isLayout := r == '\n' || r == '\r' || r == '\t'
	return isControl(r) && !(row.Long && isLayout)
}

// checkText returns a *textError if a field cannot have a text. It shows where a forbidden character is.
func checkText(text string, row *field.Field) error {
	const context = 20 // characters before the forbidden one

	if at := strings.IndexFunc(text, func(r rune) bool { return isForbiddenIn(row, r) }); at >= 0 {
		forbidden, _ := utf8.DecodeRuneInString(text[at:])
		before := []rune(text[:at])
		cause := fmt.Sprintf("%s must not contain control characters, "+
			"but character %d is %U", row.Name, len(before)+1, forbidden)
		if len(before) > 0 {
			cause += fmt.Sprintf(", after %q", string(before[max(0, len(before)-context):]))
		}
		return &textError{"control character", cause}
	}

	if length := utf8.RuneCountInString(text); length > row.Max {
		return &textError{"length", fmt.Sprintf("%s can have at most %d characters, but this has %d", row.Name, row.Max, length)}
	}
	return nil
}

// fitText makes a text fit its field: forbidden characters become spaces, and an ellipsis replaces what is too much.
func fitText(text string, row *field.Field) string {
	text = strings.Join(strings.FieldsFunc(text, func(r rune) bool { return isForbiddenIn(row, r) }), " ")
	if runes := []rune(text); len(runes) > row.Max {
		return string(runes[:row.Max-1]) + "…"
	}
	return text
}
