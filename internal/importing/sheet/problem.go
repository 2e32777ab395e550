package sheet

import (
	"fmt"
	"unicode/utf8"
)

// Place is a row of a file, numbered as a spreadsheet shows it, or a line of NDJSON.
type Place struct {
	Sheet string `json:"sheet,omitzero"` // of a workbook
	Row   int    `json:"row,omitzero"`
	Line  int    `json:"line,omitzero"`
}

func (p Place) String() string {
	switch {
	case p.Line != 0:
		return fmt.Sprintf("line %d", p.Line)
	case p.Sheet != "":
		return fmt.Sprintf("sheet %q, row %d", p.Sheet, p.Row)
	}
	return fmt.Sprintf("row %d", p.Row)
}

// Problem is the reason why a row cannot be read.
type Problem struct {
	Place
	Column string `json:"column,omitzero"` // as the header has it; "" if the whole row is concerned
	Value  string `json:"value,omitzero"`
	Cause  string `json:"cause"`

	// Kind is the same for problems whose causes differ only in values. Without it, Cause is.
	Kind string `json:"-"`
	// Fix is a flag that would settle the problem, or nil.
	Fix *Flag `json:"-"`
	// Without is the flag that leaves the column out, or nil. It is advised if more than a share of the rows,
	// in percent, have such problems.
	Without   *Flag `json:"-"`
	Tolerance int   `json:"-"`
}

func (p *Problem) Error() string {
	text := p.Place.String()
	if p.Column != "" {
		text += ", column " + p.Column
	}
	if p.Value != "" {
		text += ", value " + Excerpt(p.Value)
	}
	return text + ": " + p.Cause
}

const kindTotals = "totals"

// IsTotals reports whether there is a problem, and it is that its row has totals.
func (p *Problem) IsTotals() bool { return p != nil && p.Kind == kindTotals }

// Excerpt quotes the beginning of a value.
func Excerpt(value string) string {
	const length = 60

	if utf8.RuneCountInString(value) > length {
		return fmt.Sprintf("%.*q…", length, value)
	}
	return fmt.Sprintf("%q", value)
}

// Cut returns a text that has at most so many characters, and then an ellipsis if there were more.
func Cut(text string, characters int) string {
	if utf8.RuneCountInString(text) > characters {
		return fmt.Sprintf("%.*s…", characters, text)
	}
	return text
}
