package sheet

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"dems/internal/field"
	"dems/internal/input"
)

// column is a column that import knows.
type column uint8

const (
	colEventID column = iota
	colEventType
	colCustomer
	colDate
	colSlot
	colCity
	colCapacity
	colDetails // the first of the fields of events, which follow in their order

	colStartTime = colDetails + field.StartTime
	colEndTime   = colDetails + field.EndTime
	columnCount  = colDetails + field.Count
)

// columnNames has the own name of each column, then its other names.
var columnNames = func() [columnCount][]string {
	names := [columnCount][]string{
		colEventID:   {"eventID", "event"},
		colEventType: {"eventType", "type"},
		colCustomer:  {"customerID", "customer"},
		colDate:      {"date", "start date", "day"},
		colSlot:      {"slot"},
		colCity:      {"city"},
		colCapacity:  {"capacity", "seats", "places"},
	}
	for n, row := range field.Table {
		names[colDetails+column(n)] = append([]string{row.Name}, row.Headings...)
	}
	return names
}()

// The columns by what their cells have.
var (
	textColumns   = columnsOf(field.Text)
	clockColumns  = columnsOf(field.TimeOfDay)
	momentColumns = slices.Concat([]column{colDate}, clockColumns, columnsOf(field.Instant))
	numberColumns = slices.Concat([]column{colCapacity}, columnsOf(field.Number))
)

// columnsOf returns the columns of the fields of a kind.
func columnsOf(kind field.Kind) (columns []column) {
	for n, row := range field.Table {
		if row.Kind == kind {
			columns = append(columns, colDetails+column(n))
		}
	}
	return columns
}

func (c column) String() string { return columnNames[c][0] }

// onlyOfEvents reports whether tables of bookings ignore the column. The start time can name their event.
func (c column) onlyOfEvents() bool { return c >= colCapacity && c != colStartTime }

// heading is the meaning of a cell in a header.
type heading struct {
	column column
	rank   int // position among the column's names
}

var headings = func() map[string]heading {
	all := make(map[string]heading)
	for c, names := range columnNames {
		for rank, name := range names {
			all[foldName(name)] = heading{column(c), rank}
		}
	}
	return all
}()

// formatHint matches the end of a heading such as "Date (dd/mm/yyyy)" or "Time (HH:MM)".
var formatHint = regexp.MustCompile(`(?i)[(\[][dmyh/.: -]+[)\]]\s*$`)

// dateHint matches the hint of a date that ends with the year. Its group matches if the day is first.
var dateHint = regexp.MustCompile(`^.(?:(d)+[^a-z]*m+|m+[^a-z]*d+)[^a-z]*y`)

// foldName removes what names are compared without: letter case, spaces, underscores, hyphens, and
// the marks that forms put after a heading.
func foldName(name string) string {
	return strings.Map(func(r rune) rune {
		if input.IsSpace(r) || strings.ContainsRune(`_-.:*#"`, r) {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

func headingOf(c cell) (heading, bool) {
	found, known := headings[foldName(formatHint.ReplaceAllString(c.text, ""))]
	return found, known
}

// countKnown returns how many different known columns a row names.
func countKnown(cells []cell) int {
	var seen [columnCount]bool
	count := 0

	for _, c := range cells {
		found, known := headingOf(c)
		if known && !seen[found.column] {
			seen[found.column] = true
			count++
		}
	}
	return count
}

// identifies reports whether a row names a column that can say which event is meant.
func identifies(cells []cell) bool {
	return slices.ContainsFunc(cells, func(c cell) bool {
		found, known := headingOf(c)
		return known && (found.column == colEventID || found.column == colDate || found.column == colStartTime)
	})
}

var (
	errNoHeader = errors.New("no header was found")
	errNoRows   = fmt.Errorf("%w: there are no rows", errNoHeader)
)

// findHeader returns the position of the header among rows: the first of those that name the most
// columns. A title above it, such as "Event, Spring fair", names fewer, or has values beside its labels.
func findHeader(rows []line) (int, error) {
	best := fullestRow(rows, isPlainHeader)
	if best < 0 {
		best = fullestRow(rows, func([]cell) bool { return true })
	}

	switch {
	case best < 0 && len(rows) > 0:
		return 0, fmt.Errorf("%w: row %d has %s, and a row must name the columns, as in eventID, eventType, capacity",
			errNoHeader, rows[0].number, listCells(rows[0].cells))
	case best < 0:
		return 0, errNoRows
	case !identifies(rows[best].cells):
		return 0, fmt.Errorf("%w: row %d has %s, but neither a column eventID nor a column date",
			errNoHeader, rows[best].number, listCells(rows[best].cells))
	}

	// A fuller header may belong to a second table. Rows of the first are not titles.
	for i, row := range rows[:best] {
		if isPlainHeader(row.cells) && namesEvent(rows[i+1:best]) {
			return i, nil
		}
	}
	return best, nil
}

// fullestRow returns the position of the first eligible row that names the most columns, or -1.
func fullestRow(rows []line, eligible func([]cell) bool) int {
	best, most := -1, 0
	for i, row := range rows {
		if known := countKnown(row.cells); known > most && eligible(row.cells) {
			best, most = i, known
		}
	}
	return best
}

// isPlainHeader reports whether a row names several columns, one of them for the event, and is no title.
func isPlainHeader(cells []cell) bool {
	return identifies(cells) && countKnown(cells) > 1 && !isLabelled(cells)
}

// isLabelled reports whether a row is a title of labels and values, as "Date:, 4 March, Venue:, Hall"
// is. A value follows each name of a column, and a colon or a date shows that it is one.
func isLabelled(cells []cell) bool {
	shown := false
	for i, label := range cells {
		if _, known := headingOf(label); !known {
			continue
		}
		if i+1 == len(cells) || countKnown(cells[i+1:i+2]) > 0 {
			return false
		}

		value := cells[i+1].trimmed()
		shown = shown || eventInRow.MatchString(value) ||
			strings.HasSuffix(label.trimmed(), ":") && value != "" && !strings.HasSuffix(value, ":")
	}
	return shown
}

var eventInRow = regexp.MustCompile(`(?i)^([a-z]{3}[mae]\d{6}|\d+[-/.]\d+[-/.]\d+|\d{5})$`)

// namesEvent reports whether one of the rows has a cell that looks like an event ID or a date.
func namesEvent(rows []line) bool {
	return slices.ContainsFunc(rows, func(row line) bool {
		return slices.ContainsFunc(row.cells, func(c cell) bool { return eventInRow.MatchString(c.trimmed()) })
	})
}

func listCells(cells []cell) string {
	var texts []string
	for _, c := range cells {
		if filled(c) && len(texts) < 12 {
			texts = append(texts, excerpt(c.trimmed()))
		}
	}
	return strings.Join(texts, ", ")
}

// header says where a table has which column.
type header struct {
	line
	index   [columnCount]int // of the cell; -1 where the table lacks the column
	ignored []string         // headings that are not read
	// The order of day and month that a heading names, as "Date (dd/mm/yyyy)" does.
	hinted [columnCount]DateOrder
}

// newHeader reads a header. Of two columns for one value, as Venue and Room, the user must choose. But
// Day beside Date is the day of the week, and Event or Customer beside an ID is a name.
func newHeader(row line) (*header, error) {
	var candidates [columnCount][]int
	for i, c := range row.cells {
		if found, known := headingOf(c); known {
			candidates[found.column] = append(candidates[found.column], i)
		}
	}

	h := &header{line: row}
	for c, indexes := range candidates {
		h.index[c] = -1
		if len(indexes) == 0 || column(c).onlyOfEvents() && len(candidates[colCustomer]) > 0 {
			continue
		}

		if c := column(c); c == colDate || c == colEventID || c == colCustomer {
			indexes = firstNamed(row, indexes)
		}
		if len(indexes) > 1 {
			return nil, fmt.Errorf("row %d: the columns %s (%s) and %s (%s) both give the %s; rename or remove one",
				row.number, excerpt(row.cells[indexes[0]].trimmed()), columnLetters(indexes[0]),
				excerpt(row.cells[indexes[1]].trimmed()), columnLetters(indexes[1]), column(c))
		}
		h.index[c] = indexes[0]
		h.hinted[c] = hintedOrder(row.cells[indexes[0]])
	}

	for i, c := range row.cells {
		if filled(c) && !slices.Contains(h.index[:], i) {
			h.ignored = append(h.ignored, c.trimmed())
		}
	}
	return h, nil
}

// firstNamed returns those of some headings whose name comes first among the names of their column.
func firstNamed(row line, indexes []int) []int {
	rank := func(index int) int {
		found, _ := headingOf(row.cells[index])
		return found.rank
	}

	first := rank(slices.MinFunc(indexes, func(a, b int) int { return rank(a) - rank(b) }))
	return slices.DeleteFunc(indexes, func(index int) bool { return rank(index) > first })
}

func (h *header) has(c column) bool { return h.index[c] >= 0 }

// name returns a column's heading as the file has it.
func (h *header) name(c column) string {
	if !h.has(c) {
		return c.String()
	}
	return strings.Join(strings.Fields(h.cells[h.index[c]].trimmed()), " ")
}

// hintedOrder returns the order of day and month that a heading names, if it names one.
func hintedOrder(c cell) DateOrder {
	match := dateHint.FindStringSubmatch(strings.ToLower(formatHint.FindString(c.text)))
	switch {
	case match == nil:
		return ""
	case match[1] != "":
		return DayFirst
	}
	return MonthFirst
}

// repeatedIn reports whether a row is this header again, as in files that were joined.
func (h *header) repeatedIn(row line) bool {
	for _, i := range h.index {
		if i >= 0 && (i >= len(row.cells) || foldName(row.cells[i].text) != foldName(h.cells[i].text)) {
			return false
		}
	}
	return true
}
