package sheet

import (
	"fmt"
	"slices"
	"strings"

	"github.com/xuri/excelize/v2"

	"dems/internal/program/input"
)

// Mapping gives a column of a file a meaning, whatever its heading says.
type Mapping struct {
	heading    string // or the letters of the column
	folded     string // see foldName
	column     column
	saysName   bool // the meaning was written as "name", which is an event's title, or a guest's name
	saysNumber bool // the meaning was written as meaningNumber
}

// meaningNumber is like the meaning customerID, for the numbers of another system; see OthersNumber.
const meaningNumber = "guestNumber"

func newMapping(heading string, c column) Mapping {
	return Mapping{heading: heading, folded: foldName(heading), column: c}
}

// ParseMapping parses a value of --column, such as Artists=title or seats=ignore.
func ParseMapping(text string) (Mapping, error) {
	heading, typed, hasMeaning := strings.CutLast(text, "=")
	if !hasMeaning || input.Trim(heading) == "" {
		return Mapping{}, fmt.Errorf("use HEADING=MEANING, such as 'Artists=title'; the meanings are %s", meanings())
	}

	m := newMapping(input.Trim(heading), colIgnored)
	found, known := knownMeaning(typed)
	switch meaning := foldName(typed); {
	case meaning == colIgnored.String():
		m.column = colIgnored
	case meaning == "id":
		m.column = colEventID
	case meaning == foldName(meaningNumber):
		m.column = colCustomer
		m.saysNumber = true
	case known:
		m.column = found.column
		m.saysName = meaning == "name"
	default:
		return Mapping{}, fmt.Errorf("the part after the = must be one of %s", meanings())
	}
	return m, nil
}

func (m Mapping) String() string { return m.heading + "=" + m.column.String() }

func meanings() string {
	var names []string
	for c := range colIgnored + 1 {
		names = append(names, c.String())
	}
	return strings.Join(names, ", ")
}

// find returns the indexes of the columns that m refers to. An exact heading takes precedence over a folded one, which
// distinguishes "id" from "_id". Column letters come last.
func (m Mapping) find(header []cell) (indexes []int) {
	exact := func(i int) bool { return oneLine(header[i].text) == oneLine(m.heading) }
	alike := func(i int) bool { return m.folded != "" && foldName(header[i].text) == m.folded }
	lettered := func(i int) bool { return columnLetters(i) == m.heading }

	for _, matches := range []func(int) bool{exact, alike, lettered} {
		for i := range header {
			if matches(i) {
				indexes = append(indexes, i)
			}
		}
		if len(indexes) > 0 {
			break
		}
	}
	return indexes
}

// ignoresBeyond reports whether the mapping leaves out a column that some rows have and the header lacks.
func (m Mapping) ignoresBeyond(t *table) bool {
	number, err := excelize.ColumnNameToNumber(m.heading)
	return err == nil && m.column == colIgnored && number > len(t.cells) && number <= t.width
}

// Mappings are the values of --column. If two refer to the same column, the later one wins.
type Mappings []Mapping

// headingOf returns the meaning of a cell in a row that may be the header.
func (ms Mappings) headingOf(c cell) (heading, bool) {
	found, known := knownHeading(c.text)
	if len(ms) == 0 || len(c.text) > maxHeadingBytes {
		return found, known
	}

	folded := foldName(c.text)
	for _, m := range ms {
		if m.column != colIgnored && folded == m.folded {
			found, known = heading{column: m.column}, true
		}
	}
	return found, known
}

// meaningsIn returns the meaning of each cell of a header. That of an unknown one is colIgnored.
func (ms Mappings) meaningsIn(header []cell) []heading {
	all := make([]heading, len(header))
	for i, c := range header {
		all[i] = heading{column: colIgnored, standing: usual}
		if found, known := knownHeading(c.text); known {
			all[i] = found
		}
	}

	for _, m := range ms {
		for _, i := range m.find(header) {
			all[i] = heading{column: m.column, standing: mapped}
		}
	}
	return all
}

// otherColumns stands in a mapping for all columns that are not read.
const otherColumns = "*"

// ignoresOthers reports whether the user has asked to leave out all columns that are not read.
func (ms Mappings) ignoresOthers() bool {
	return slices.Contains(ms, newMapping(otherColumns, colIgnored))
}

// CheckColumns rejects a mapping or a choice for a column that the file does not have.
func (f *File) CheckColumns(options *Options) error {
	for _, choice := range options.Choices {
		has := func(t *table) bool { return len(choice.column.find(t.cells)) > 0 }
		if len(f.tables) > 0 && !slices.ContainsFunc(f.tables, has) {
			return fmt.Errorf("--only: there is no column %q; row %d has %s",
				choice.column.heading, f.tables[0].number, listCells(f.tables[0].cells))
		}
	}

	for _, m := range options.contactColumns {
		if len(f.tables) > 0 && !slices.ContainsFunc(f.tables, func(t *table) bool { return len(m.find(t.cells)) > 0 }) {
			return fmt.Errorf("--column: there is no column %q; row %d has %s", m.heading, f.tables[0].number, listCells(f.tables[0].cells))
		}
	}

	for _, m := range options.Columns {
		has := func(t *table) bool {
			return len(m.find(t.cells)) > 0 || m.ignoresBeyond(t) || Mappings{m}.ignoresOthers()
		}
		if len(f.tables) > 0 && !slices.ContainsFunc(f.tables, has) {
			return fmt.Errorf("--column %q: there is no column %q; row %d has %s",
				m, m.heading, f.tables[0].number, listCells(f.tables[0].cells))
		}
	}
	return nil
}

// oneLine returns a text with single spaces for all its white space.
func oneLine(text string) string { return strings.Join(strings.FieldsFunc(text, input.IsSpace), " ") }
