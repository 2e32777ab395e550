package fsm

import (
	"strings"
	"unicode/utf8"

	"dems"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// Searches use Unicode tables, which differ between versions of Go. So nothing in this file may reach
// the state, a digest or the result of a command. Only pages of events depend on it.

// searchedText returns what a search looks through. No query has the line feed, so none spans both.
func searchedText(d *dems.Details) string { return fold(d.Title + "\n" + d.Venue) }

// matches reports whether the title or the venue contains a folded query.
func (e *event) matches(folded string) bool {
	return folded == "" || e.details != nil && strings.Contains(e.details.searched, folded)
}

// fold returns one text for all that differ only in letter case, or in how accents are composed.
func fold(text string) string {
	if utf8.RuneCountInString(text) == len(text) {
		return strings.ToLower(text)
	}

	// Unicode folds the Turkish İ to an i with a second dot, and keeps ı apart from its capital I.
	folded := cases.Fold().String(norm.NFD.String(text))
	folded = strings.ReplaceAll(strings.ReplaceAll(folded, "i\u0307", "i"), "ı", "i")
	return norm.NFC.String(folded)
}
