package sheet

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Location is a row of a file, numbered as a spreadsheet shows it, or a line of NDJSON.
type Location struct {
	Sheet string `json:"sheet,omitzero"` // of a workbook
	Row   int    `json:"row,omitzero"`
	Line  int    `json:"line,omitzero"`
}

func (l Location) String() string {
	switch {
	case l.Line != 0:
		return fmt.Sprintf("line %d", l.Line)
	case l.Sheet != "":
		return fmt.Sprintf("sheet %q, row %d", l.Sheet, l.Row)
	}
	return fmt.Sprintf("row %d", l.Row)
}

// Problem is the reason why a row cannot be read.
type Problem struct {
	Location
	Column string `json:"column,omitzero"` // as the header has it; "" if the whole row is concerned
	Value  string `json:"value,omitzero"`
	Cause  string `json:"cause"`

	// Kind groups problems whose causes differ only in the values that they quote. If it is empty, Cause is used.
	Kind string `json:"-"`
	// Fix is the flag that is advised to settle the problem, or nil.
	Fix *Flag `json:"-"`
	// Answers are all flags of which any one would settle it. They may be omitted if Fix is the only one.
	Answers []Flag `json:"-"`
	// Without is the flag that ignores the column, or nil. It is advised if most rows have such problems, so it is set
	// only for columns that decide neither seats, dates nor prices.
	Without *Flag `json:"-"`
}

func (p *Problem) Error() string {
	text := p.Location.String()
	if p.Column != "" {
		text += ", column " + p.Column
	}
	if p.Value != "" {
		text += ", value " + Excerpt(p.Value)
	}
	return text + ": " + p.Cause
}

const kindTotals = "totals"

// IsTotals reports whether p is the problem of a row of totals. p may be nil.
func (p *Problem) IsTotals() bool { return p != nil && p.Kind == kindTotals }

// Excerpt quotes the beginning of a value.
func Excerpt(value string) string {
	const length = 60

	if utf8.RuneCountInString(value) > length {
		return fmt.Sprintf("%.*q…", length, value)
	}
	return fmt.Sprintf("%q", value)
}

// Cut truncates text to the given number of characters, and appends an ellipsis if it was longer.
func Cut(text string, characters int) string {
	if utf8.RuneCountInString(text) > characters {
		return fmt.Sprintf("%.*s…", characters, text)
	}
	return text
}

// Initials shortens "Ann Lee" to "A… L…", an address to "a…@…", and "06 12 34" to "0… … …".
func Initials(text string) string {
	words := strings.Fields(text)
	for i, word := range words {
		words[i] = Cut(word, 1)
		if first, _ := utf8.DecodeRuneInString(word); i > 0 && unicode.IsDigit(first) {
			words[i] = "…"
		}
		if strings.Contains(word, "@") {
			words[i] += "@…"
		}
	}
	return strings.Join(words, " ")
}
