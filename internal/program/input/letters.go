package input

import (
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// Letters returns a name without accents, spaces and punctuation.
func Letters(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return r
		}
		return -1
	}, norm.NFD.String(name))
}
