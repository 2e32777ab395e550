package sheet

import (
	"slices"
	"strings"
)

// isPlaceholder reports whether a cell has a word by which programs and people say that it is empty.
func isPlaceholder(text string) bool {
	const longest = len("to be confirmed")
	if len(text) > longest {
		return false
	}

	for _, word := range placeholders {
		if len(word) == len(text) && strings.EqualFold(word, text) {
			return true
		}
	}
	return text == "NaN" || text == "nan" || text == "NaT"
}

var placeholders = []string{
	"none", "null", "tba", "tbc", "tbd", "t.b.a.", "t.b.c.", "t.b.d.", "n/a", `\n`, "to be announced", "to be confirmed",
}

// isFiller reports whether a cell that is no text has only a mark for nothing.
func isFiller(text string) bool { return strings.Trim(text, "-–—?") == "" || text == "NA" }

var (
	yesWords = strings.Fields(`1 1.0 y yes true t x on ein oui o vrai ja j wahr waar si verdadero vero ✓ ✔`)
	noWords  = strings.Fields(`0 0.0 n no false f off aus non faux nein falsch nee onwaar falso`)
)

func parseBoolean(text string) (value, known bool) {
	word := strings.ToLower(text)
	if word == "sí" || word == "sì" {
		return true, true
	}

	value = slices.Contains(yesWords, word)
	return value, value || slices.Contains(noWords, word)
}

// The folded beginnings of a status by which a row is not wanted, and of one by which it is.
var (
	cancelledWords = strings.Fields(`cancel refunded fullyrefunded notattending notgoing declined decline rejected ` +
		`withdrawn deleted removed void expired postponed calledoff inactive unpublished draft ` +
		`annul reporte rembourse refuse abgesagt absage storn entfallt falltaus ausgefallen verschoben ` +
		`anulad suspendid aplazad rinviat geannuleerd afgelast uitgesteld`)
	wantedWords = strings.Fields(`confirm booked attending attended checkedin going registered paid complet ok valid ` +
		`active accepted approved published live scheduled onsale soldout open closed full yes placed ` +
		`paye inscrit bestatigt gebucht bezahlt angemeldet ausverkauft pagad conferm bevestigd betaald`)
)

func beginsWithOne(text string, words []string) bool {
	folded := strings.TrimPrefix(foldName(text), "event") // as in EventCancelled of schema.org
	return slices.ContainsFunc(words, func(word string) bool { return strings.HasPrefix(folded, word) })
}

func isCancelledStatus(text string) bool {
	folded := foldName(text)
	inside := strings.Contains(folded, "cancel") && !strings.Contains(folded, "notcancel")
	return inside || beginsWithOne(text, cancelledWords)
}

func isStatus(text string) bool {
	const postalCode = 2 // OK is also Oklahoma
	return len(text) > postalCode && (isCancelledStatus(text) || beginsWithOne(text, wantedWords))
}
