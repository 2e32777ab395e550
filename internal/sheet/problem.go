package sheet

import (
	"fmt"
	"strings"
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
}

func (p *Problem) Error() string {
	text := p.Place.String()
	if p.Column != "" {
		text += ", column " + p.Column
	}
	if p.Value != "" {
		text += ", value " + excerpt(p.Value)
	}
	return text + ": " + p.Cause
}

// Problems are the problems of a file. The zero value has none.
type Problems struct {
	First []*Problem // in the order of the file
	Count int
}

// Add counts a problem, and lists it if it is among the first hundred.
func (p *Problems) Add(problem *Problem) {
	p.Count++
	if len(p.First) < maxProblems {
		p.First = append(p.First, problem)
	}
}

// Err returns p, or nil if there is no problem.
func (p *Problems) Err() error {
	if p.Count == 0 {
		return nil
	}
	return p
}

func (p *Problems) Error() string {
	lines := make([]string, len(p.First))
	for i, problem := range p.First {
		lines[i] = problem.Error()
	}
	if more := p.Count - len(p.First); more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(lines, "\n")
}

// excerpt quotes the beginning of a value.
func excerpt(value string) string {
	const length = 60

	if utf8.RuneCountInString(value) > length {
		return fmt.Sprintf("%.*q…", length, value)
	}
	return fmt.Sprintf("%q", value)
}
