package fsm

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/spelling"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// Searches use Unicode tables, which differ between versions of Go. So nothing in this file may reach
// the state, a digest or the result of a command. Only pages of events and searches for tickets depend on it.

// searchedText has an event's title and venue in the two forms that searches compare: see fold and spelling.Loose.
// Usually the two are the same string.
type searchedText struct{ folded, loose string }

// searchedTextOf joins the title and the venue with a line feed. No query contains one, so no match spans both.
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
		query.words = neededWords(strings.Fields(spelling.Loose(query.folded)))
	}
	return query
}

// neededWords drops each word that another one contains or repeats, because a text with the other word has it too. For
// example, "art", "mozart", "art" becomes "mozart". The longest words come first, because the fewest texts have them.
// No two remaining words can match at the same byte of a text, so the length of the text limits the number of
// comparisons, however long the query is.
func neededWords(words []string) (needed []string) {
	slices.SortStableFunc(words, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	for _, word := range words {
		if !slices.ContainsFunc(needed, func(longer string) bool { return strings.Contains(longer, word) }) {
			needed = append(needed, word)
		}
	}
	return needed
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

// nameQuery is a text to search the IDs of customers for. It compares only ASCII, so all nodes find the same.
type nameQuery struct {
	words     []nameWord // none if names are not searched
	whole     string     // all words, joined by hyphens
	shortened string     // the name as the console's counter would put it into a customer ID

	id       dems.UserID // zero unless the text is an ID
	isNumber bool        // the text is the four digits of a short ID
	number   uint16

	buffer []byte // for a name in lowercase
}

// nameWord is a word in lowercase. Greek writes a sigma differently at the end of a word, so if text ends with one,
// other is the same word with the other form of that letter.
type nameWord struct{ text, other []byte }

func nameQueryOf(search *cluster.TicketSearch) nameQuery {
	q := nameQuery{whole: search.Words, shortened: search.Name}
	for _, word := range neededWords(strings.FieldsFunc(search.Words, func(r rune) bool { return r == '-' })) {
		q.words = append(q.words, nameWord{[]byte(word), []byte(spelling.WithOtherSigma(word))})
	}

	if id, isID := dems.ParseUserID(search.Words); isID {
		q.id = id
	}
	// The text is a customer's number if it forms a short ID after a prefix such as TORC.
	if id, isID := dems.ParseUserID(search.By.City.String() + "C" + search.Words); isID && !id.IsOwn() {
		q.isNumber, q.number = true, id.Number
	}
	return q
}

// isWhole reports whether the query is id, its name or its digits, in any letter case.
func (q *nameQuery) isWhole(id *dems.UserID) bool {
	if id.Name == "" {
		return *id == q.id || q.isNumber && id.Number == q.number
	}

	isSame := func(text string) bool { return len(id.Name) == len(text) && string(q.lower(id.Name)) == text }
	return id.Name == q.shortened || isSame(q.whole) || id.City == q.id.City && id.Role == q.id.Role && isSame(q.id.Name)
}

// isPartOf reports whether name contains every word of the query.
func (q *nameQuery) isPartOf(name string) bool {
	lower := q.lower(name)
	for i := range q.words {
		word := &q.words[i]
		if bytes.Contains(lower, word.text) || len(word.other) > 0 && bytes.Contains(lower, word.other) {
			continue
		}

		// The next name probably lacks this word too, so it is tried first from now on. Otherwise, words that all names
		// contain would be searched for in every name.
		if i > 0 {
			q.words[0], q.words[i] = q.words[i], q.words[0]
		}
		return false
	}
	return true
}

// lower returns name in lowercase. The result is valid until the next call.
func (q *nameQuery) lower(name string) []byte {
	lower := append(q.buffer[:0], name...)
	for i, b := range lower {
		if 'A' <= b && b <= 'Z' {
			lower[i] = b - 'A' + 'a'
		}
	}
	q.buffer = lower
	return lower
}

// fold normalizes text, so that texts are equal if they differ only in letter case or in how accents are composed.
func fold(text string) string {
	if utf8.RuneCountInString(text) == len(text) { // ASCII needs no normalization
		return strings.ToLower(text)
	}

	// Unicode folds the Turkish İ to an i with a second dot, and keeps ı apart from its capital I.
	folded := cases.Fold().String(norm.NFD.String(text))
	folded = strings.ReplaceAll(strings.ReplaceAll(folded, "i\u0307", "i"), "ı", "i")
	return norm.NFC.String(folded)
}
