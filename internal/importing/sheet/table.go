package sheet

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// tableReader turns the rows below a header into records.
type tableReader struct {
	file   *File
	source grid
	*table
	meanings []heading    // of the header's cells, as far as the headings alone show them
	folded   []string     // the header's cells: see foldName
	above    []string     // the cells of the last row, for merged cells
	unnamed  map[int]bool // the columns without a heading that were noted
}

// readTable finds the header of source and adds the rows below it. If foreign is true, the header need not have a known
// heading that identifies the event.
func (f *File) readTable(source grid, t *table, foreign bool) error {
	rows, err := firstRows(source)
	if err != nil {
		return err
	}

	if len(rows) > 0 && isPlansHeader(rows[0].cells) && f.isHeading == nil {
		return f.readPlans(source, rows[1:], len(rows[0].cells))
	}

	at, err := f.headerAmong(rows, foreign)
	if err != nil {
		return err
	}
	if problem := rows[at].problem; problem != nil {
		problem.Row = rows[at].number
		return problem
	}
	if namesEvent(rows[:at]) {
		f.note("ignoring the rows above the header in row %d", rows[at].number)
	}

	t.line, t.profiles = rows[at], make([]profile, len(rows[at].cells))
	f.tables = append(f.tables, t)

	r := &tableReader{
		file: f, source: source, table: t, meanings: f.mappings.meaningsIn(t.cells), unnamed: make(map[int]bool),
	}
	for i, c := range t.cells {
		r.folded = append(r.folded, foldName(c.text))
		if f.isHeading != nil { // for Texts, every cell is read as an identifier, like an order ID
			r.meanings[i] = heading{column: colOrder, standing: usual}
		}
	}

	return eachRow(source, rows[at+1:], r.add)
}

// headerAmong returns the position of the header among the first rows.
func (f *File) headerAmong(rows []line, foreign bool) (int, error) {
	if f.isHeading != nil {
		return f.textsHeaderAmong(rows, foreign)
	}

	at, err := f.mappings.findHeader(rows)
	if err != nil && foreign {
		if at = f.findForeignHeader(rows); at >= 0 {
			err = nil
		}
	}
	mayBeTitle := err != nil || f.mappings.countKnown(rows[at].cells) < 2 || f.mappings.isLabelled(rows[at].cells)
	if mayBeTitle && foreign && len(f.tables) == 0 {
		switch undated, headings := f.mappings.findUndatedHeader(rows); {
		case undated < 0:
		case err != nil,
			undated > at && headings > 2,
			undated < at && hasNameHalves(rows[undated].cells): // the row below has a surname such as Day
			at, err = undated, nil
		}
	}
	if err != nil && foreign && len(f.tables) == 0 {
		if at = findContactHeader(rows); at >= 0 {
			err = nil
		}
	}
	if err == nil {
		at += findGuestHeader(rows[at:])
	}
	return at, err
}

func (r *tableReader) add(row line) error {
	endsMarkdown := len(row.cells) == 1 && row.cells[0].text == "```" // it would become a guest
	if endsMarkdown || repeats(r.folded, r.meanings, row) {
		return nil
	}

	added := &record{
		Table: len(r.file.tables) - 1, Number: row.number, Cells: make([]string, len(row.cells)),
		Problem: cmp.Or(row.problem, checkTotals(row)), Hidden: row.hidden,
	}
	isRow := added.Problem == nil
	if isRow {
		added.Problem = r.checkWidth(row)
	}
	if isRow && added.Problem != nil && r.findSplit(row) < 0 {
		added.Beyond = r.findBeyond(row)
		r.overlong++
	}
	r.width = max(r.width, len(row.cells))

	for i := range row.cells {
		as := colIgnored
		if i < len(r.meanings) {
			as = r.meanings[i].column
		}

		var err error
		added.Cells[i], err = r.source.value(row, i, as)
		if err != nil {
			added.Faults = append(added.Faults, fault{i, r.file.causeOf(err)})
		}
	}

	if err := r.fillMerged(row, added); err != nil {
		return err
	}

	if !isRow {
		return r.file.add(added)
	}

	r.rows++
	for i, text := range added.Cells[:min(len(added.Cells), len(r.profiles))] {
		r.profiles[i].add(text)
	}
	return r.file.add(added)
}

var (
	totalsLabel = regexp.MustCompile(`(?i)^(?:(?:grand |sub-? ?)?total(?:s|es?|aux)?|totaal|sum|summe|gesamt(?:summe)?)` +
		`(?: (?:seats|guests|tickets))? ?:?$`)
	amount = regexp.MustCompile(`^[-\p{Sc}\p{Zs}\d.,']*(?: \pL+)?$`)
)

// checkTotals rejects a row that has only a word such as Total, and amounts.
func checkTotals(row line) *Problem {
	const longest = len("grand total tickets :")

	first := slices.IndexFunc(row.cells, filled)
	label := row.cells[first].trimmed()
	if len(label) > longest || !strings.ContainsRune("tsgTSG", rune(label[0])) || !totalsLabel.MatchString(label) {
		return nil
	}

	isNoAmount := func(c cell) bool {
		return !amount.MatchString(c.trimmed()) || c.kind == momentCell || isDate(c.trimmed())
	}
	if slices.ContainsFunc(row.cells[first+1:], isNoAmount) {
		return nil
	}
	return &Problem{Column: columnLetters(first), Value: label, Kind: kindTotals, Cause: "this is a row of totals: " +
		"remove it, or pass --skip-invalid"}
}

// fillMerged gives merged cells the text of the cells above them.
func (r *tableReader) fillMerged(row line, added *record) error {
	for _, index := range r.source.merged(row) {
		if index < 0 || index >= len(r.above) {
			continue
		}

		missing := max(0, index+1-len(added.Cells))
		added.Cells = append(added.Cells, make([]string, missing)...)
		added.Cells[index] = r.above[index]
		r.file.mergedBytes += len(r.above[index]) + missing
	}

	r.above = added.Cells
	if r.file.mergedBytes > r.file.limits.repeatedBytes() {
		return r.file.limits.tooMuchRepeated()
	}
	return nil
}

// checkWidth looks at the cells without a heading. In text, a cell beyond the header means that an
// unquoted separator has shifted the row. Other such cells are remarks.
func (r *tableReader) checkWidth(row line) *Problem {
	if r.file.Format == CSV && len(row.cells) > len(r.cells) {
		for _, at := range []int{r.findBeyond(row), r.findSplit(row)} {
			if at >= 0 {
				return r.tooWide(row, at)
			}
		}
	}

	for i, c := range row.cells {
		if !filled(c) || r.isNamed(i) {
			continue
		}

		if !r.unnamed[i] {
			r.unnamed[i] = true
			r.file.note("ignoring column %s, which has no heading", columnLetters(i))
		}
	}
	return nil
}

// isNamed reports whether a column has a heading or a mapping.
func (r *tableReader) isNamed(index int) bool {
	return index < len(r.cells) && (filled(r.cells[index]) || r.meanings[index].standing == mapped)
}

var (
	leadingDigits = regexp.MustCompile(`^\d{1,3}$`)
	digitGroup    = regexp.MustCompile(`^\d{3}$`)
)

// findBeyond returns the index of the first cell with a text after the header's last, or -1.
func (r *tableReader) findBeyond(row line) int {
	if beyond := slices.IndexFunc(row.cells[len(r.cells):], filled); beyond >= 0 {
		return len(r.cells) + beyond
	}
	return -1
}

// findSplit returns the index of a cell that shows where a row is shifted, or -1. The cells beyond the
// header may all be empty: some programs end every row with a separator, and so does a shifted row
// whose last column is empty. Then the signs are the 200 of 1,200 and the space of "Jazz, Blues".
func (r *tableReader) findSplit(row line) int {
	for at, meaning := range r.meanings {
		isNumber := slices.Contains(numberColumns, meaning.column) && r.separator != ';'
		if isNumber && leadingDigits.MatchString(row.cells[at].text) && digitGroup.MatchString(row.cells[at+1].text) {
			return at + 1
		}
	}

	if slices.ContainsFunc(r.cells, func(c cell) bool { return c.spaced }) {
		return -1
	}
	for at, meaning := range r.meanings {
		if slices.Contains(textColumns, meaning.column) && row.cells[at+1].spaced && filled(row.cells[at+1]) {
			return at + 1
		}
	}
	return -1
}

func (r *tableReader) tooWide(row line, at int) *Problem {
	cause := fmt.Sprintf("the row has more cells than the header's %d; put quotes around any cell that contains "+
		"the separator",
		len(r.cells))
	return &Problem{Column: columnLetters(at), Value: row.cells[at].trimmed(), Cause: cause, Kind: "shifted"}
}
