package sheet

import (
	"slices"
	"strings"

	"dems/internal/program/input"
)

// isPlaceholder reports whether text stands for a missing value, as "null" and "TBD" do.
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

// isToBeAnnounced reports whether cell has a placeholder such as "TBA", which unlike "None" promises a value.
func isToBeAnnounced(cell string) bool {
	text := input.Trim(cell)
	return isPlaceholder(text) && (text[0] == 't' || text[0] == 'T') || text == "?"
}

// isFiller reports whether text only marks its cell as empty, as "-", "?" and "NA" do. Free-text columns do not use it.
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

// valueOf returns cell, normalised for parsing, or "" if it has no value.
func valueOf(cell string) string {
	text := input.Trim(cell)
	if text == "" || isPlaceholder(text) || isFiller(text) {
		return ""
	}
	return plainDigits(text)
}

// isStatus reports whether text contains a known status, such as "paid" or "cancelled".
func isStatus(text string) bool {
	isStateAbbreviation := len(text) == 2 && text == strings.ToUpper(text) // OK is also Oklahoma
	return !isStateAbbreviation && judge(text) != foreign
}
