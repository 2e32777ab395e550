package sheet

import (
	"regexp"
	"strings"
)

// A guard is an apostrophe that keeps a spreadsheet from treating text as a formula.

// needsGuard reports whether text is written to CSV with a leading apostrophe.
func needsGuard(text string) bool {
	return text != "" && strings.IndexByte("=+-@'", text[0]) >= 0
}

// unguard returns text without its leading guard.
func unguard(text string) string {
	if rest, guarded := strings.CutPrefix(text, "'"); guarded && needsGuard(rest) {
		return rest
	}
	return text
}

// beforeInnerFormula matches a place where a spreadsheet may begin a cell, and the spaces and quotes that it may drop
// there. Apostrophes are among them, so that a text's own get a guard too, and are not mistaken for one. A text that
// begins with an apostrophe or a formula is left to needsGuard.
const beforeInnerFormula = `((?:^[\p{Zs}\p{Cf}"]|[,;\t\r\n])[\p{Zs}\p{Cf}"']*)`

var (
	innerFormula = regexp.MustCompile(beforeInnerFormula + `([=+\-@])`)
	innerGuard   = regexp.MustCompile(beforeInnerFormula + `'([=+\-@])`)
)

// guardInside adds guards within a name or an address, which strangers choose. Quoting the cell is not enough: a
// spreadsheet that splits at semicolons ignores quotes that follow a comma, and makes a formula of part of "a;=1+1;b".
func guardInside(text string) string { return innerFormula.ReplaceAllString(text, "${1}'${2}") }

// unguardInside reverses guardInside.
func unguardInside(text string) string {
	if !strings.Contains(text, "'") { // true of nearly every row, and much faster than the search
		return text
	}
	return innerGuard.ReplaceAllString(text, "${1}${2}")
}
