package fsm

import (
	"strings"
	"unicode/utf8"

	"dems"
	"dems/internal/feature"
	"dems/internal/spelling"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// Searches use Unicode tables, which differ between versions of Go. So nothing in this file may reach
// the state, a digest or the result of a command. Only pages of events depend on it.

// searchedText is the title and the venue as searches compare them. Mostly both forms are one string.
type searchedText struct{ folded, loose string }

// searchedTextOf joins the two with a line feed. No query has that, so none spans both.
func searchedTextOf(d *dems.Details) searchedText {
	folded := fold(d.Title + "\n" + d.Venue)
	return searchedText{folded, spelling.Loose(folded)}
}

// eventQuery is a text to search the events for.
type eventQuery struct {
	folded string
	words  []string // in their loose spelling; none below level 8
}

func (s *state) eventQueryOf(text string) eventQuery {
	query := eventQuery{folded: fold(text)}
	if feature.Has(s.Level(), feature.LooseSearch) {
		query.words = strings.Fields(spelling.Loose(query.folded))
	}
	return query
}

// matches reports whether the title or the venue contains the query as it is, or whether they contain each of its words.
func (e *event) matches(query *eventQuery) bool {
	if query.folded == "" || e.details == nil {
		return query.folded == ""
	}

	text := &e.details.searched
	return strings.Contains(text.folded, query.folded) || containsAll(text.loose, query.words)
}

// containsAll reports whether there are words, and text contains each of them.
func containsAll(text string, words []string) bool {
	for _, word := range words {
		if !strings.Contains(text, word) {
			return false
		}
	}
	return len(words) > 0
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
