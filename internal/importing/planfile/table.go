package planfile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"dems/internal/importing/sheet"
)

// table says which columns and lines of a file describe the hall.
type table struct {
	*Reading
	texts            *sheet.Texts // those of the reading, or a copy that is filled down
	down             int          // the column of y, or -1; that of x is in columns[position]
	isDownNumeric    bool         // down has coordinates, and not row letters or nothing
	thousands        string       // the signs that separate thousands in a position such as 1,250
	mayGuessCategory bool         // the empty cells of the category column do not look like merged ones

	columns [meaningCount][]int // the columns of each meaning; the cells of several are joined
	mapped  map[int]bool        // the columns that a --column flag maps
	known   []heading           // what each heading means by itself
	lines   []*sheet.TextRow    // the lines that --only selects
	// unmet returns the column because of which --only leaves out a line, or -1.
	unmet func(*sheet.TextRow) int
	end   int // of the table in the file's rows; text may follow
	work  int // see maxWork
}

func (r *Reading) readTable() (err error) {
	t := &table{Reading: r, texts: r.texts, down: -1, mapped: make(map[int]bool)}
	if t.unmet, err = r.texts.Chooser(r.options.shared.Choices); err != nil {
		return fmt.Errorf("--only: %w", err)
	}
	if err := t.findColumns(); err != nil {
		return err
	}
	if err := t.chooseLines(); err != nil {
		return err
	}

	t.mayGuessCategory = len(t.columns[category]) == 0 || !t.looksMerged(t.columns[category][0], nil)
	t.describe()
	t.ask()
	if len(r.Problems.Headers) > 0 {
		return r.texts.Proceed()
	}

	err = newBuilder(t).build()
	t.describe() // x and y may have been read since
	t.noteColumns()
	return err
}

// findColumns gives each meaning the columns that flags name, or else the one with the likeliest heading.
func (t *table) findColumns() error {
	for _, text := range t.texts.Headings {
		found, _ := headingOf(text)
		t.known = append(t.known, found)
	}

	var added [meaningCount][]int
	for _, m := range t.options.mappings {
		index, err := t.texts.Find(m.heading)
		if err != nil {
			return fmt.Errorf("--column: %w", err)
		}
		if !slices.Contains(added[m.meaning], index) {
			added[m.meaning] = append(added[m.meaning], index)
		}
		t.mapped[index] = true
	}

	t.columns = added
	for m := range ignored {
		if len(added[m]) == 0 && !m.needsFlag() && t.options.values[m] == "" {
			t.columns[m] = t.likeliest(m)
		}
	}

	// With a count or a last place, the place column must have the first place of a range. A column such as Seats or
	// No. means something else there.
	if len(added[place]) == 0 && (t.has(count) || t.has(lastPlace)) {
		if first := t.headedLike(likeFirst, place); first >= 0 {
			t.columns[place] = []int{first}
		} else if t.has(count) {
			t.columns[place] = nil
		}
	}

	// A label such as A7 can give the row or the position, too.
	for _, index := range slices.Concat(added[row], added[position]) {
		isLikelier := len(t.columns[place]) == 0 || t.known[index].doubt < t.known[t.columns[place][0]].doubt
		if t.known[index].meaning == place && len(added[place]) == 0 && !t.has(count) && isLikelier {
			t.columns[place] = []int{index}
		}
	}

	switch axes := t.columns[position]; {
	case len(axes) == 1:
		t.setAxes(axes[0], t.columnDown(axes[0]))
	case len(axes) == 2 && t.areXAndY(axes[1], axes[0]):
		t.setAxes(axes[1], axes[0])
	case len(axes) == 2:
		t.setAxes(axes[0], axes[1])
	case len(axes) > 2:
		return errors.New("--column: at most two columns are the position, x and y")
	}
	return nil
}

// likeliest returns the unmapped column whose heading most likely means m, as a slice of one index, or nil.
func (t *table) likeliest(m meaning) (best []int) {
	for i, found := range t.known {
		fits := len(t.texts.Samples(i)) > 0
		switch m {
		case rank, count:
			fits = t.mostly(i, isNumber)
		case position: // an unreadable x counts too, so that the user is asked about it
			fits = t.mostly(i, isCoordinate) || t.isMeasure(i) && t.mostly(i, hasDigit)
		}
		if found.meaning != m || !fits || t.mapped[i] {
			continue
		}
		if best == nil || found.doubt < t.known[best[0]].doubt {
			best = []int{i}
		}
	}
	return best
}

// headedLike returns the first unmapped column whose heading means m and, folded, matches like. It returns -1 if there
// is none.
func (t *table) headedLike(like *regexp.Regexp, m meaning) int {
	for i, text := range t.texts.Headings {
		if t.known[i].meaning == m && !t.mapped[i] && like.MatchString(sheet.Fold(text)) {
			return i
		}
	}
	return -1
}

// mostly reports whether more than half of a column's first values pass a test.
func (t *table) mostly(index int, test func(string) bool) bool {
	samples := t.texts.Samples(index)
	return 2*len(slices.DeleteFunc(slices.Clone(samples), test)) < len(samples)
}

func (t *table) has(m meaning) bool { return len(t.columns[m]) > 0 || t.options.values[m] != "" }

// isAlso reports whether the place column also has the meaning m.
func (t *table) isAlso(m meaning) bool {
	return len(t.columns[m]) > 0 && slices.Equal(t.columns[m], t.columns[place])
}

func (t *table) meaningOf(index int) meaning {
	if slices.Contains(t.columns[place], index) {
		return place
	}
	if index == t.down {
		return position
	}
	for m, columns := range t.columns {
		if slices.Contains(columns, index) {
			return meaning(m)
		}
	}
	return ignored
}

// unread returns the columns with values that have no meaning and no flag.
func (t *table) unread() (indexes []int) {
	for i := range t.known {
		if t.meaningOf(i) == ignored && !t.mapped[i] && len(t.texts.Samples(i)) > 0 {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// cell returns the value of line for the meaning m. A value from --set takes precedence.
func (t *table) cell(line *sheet.TextRow, m meaning) (text string) {
	if given := t.options.values[m]; given != "" {
		return given
	}
	for _, index := range t.columns[m] {
		if text != "" && line.Cell(index) != "" {
			text += " "
		}
		text += withoutExponent(line.Cell(index))
	}
	return text
}

// chooseLines leaves out the text below the table, and the lines that --only does not choose.
func (t *table) chooseLines() error {
	t.end = t.findEnd()
	t.fillDown()

	all := t.texts.Rows
	if t.end < len(all) {
		t.note("ignoring the text below the table, from %s on: %s", all[t.end].Location, sheet.Excerpt(strings.Join(all[t.end].Cells, "")))
	}

	for i := range all[:t.end] {
		if t.unmet(&all[i]) < 0 {
			t.lines = append(t.lines, &all[i])
		}
	}
	switch {
	case t.end == 0:
		return errors.New("there are no seats below the header: " + expectedShape)
	case len(t.lines) == 0:
		index := t.unmet(&all[0])
		return fmt.Errorf("--only matches no line: the column %s has %s", sheet.Excerpt(t.texts.Headings[index]), t.texts.Examples(index))
	case len(t.lines) < t.end:
		t.note("--only leaves out %d of %d lines", t.end-len(t.lines), t.end)
	}
	return nil
}

// findEnd returns the index of the first row of the text below the table. That text begins with a single cell. Its
// later rows may have been split at their commas.
func (t *table) findEnd() int {
	all := t.texts.Rows
	end := len(all)
	for i := len(all) - 1; i > 0 && len(t.known) > 1; i-- {
		filled := len(slices.DeleteFunc(slices.Clone(all[i].Cells), func(text string) bool { return text == "" }))
		isRagged := t.texts.Format == sheet.CSV && len(all[i].Cells) != len(all[0].Cells)
		places := t.cell(&all[i], place)
		mayBeProse := strings.Contains(places, " ") && strings.ContainsFunc(places, unicode.IsLetter)
		isBelowMerged := all[i].Cell(0) == "" && strings.IndexFunc(places, unicode.IsDigit) == 0
		hasPlace := hasDigit(places) && (!mayBeProse || isBelowMerged)

		switch {
		case hasPlace:
			return end
		case filled == 1:
			end = i
		case !isRagged:
			return end
		}
	}
	return end
}

func (t *table) describe() {
	described := sheet.Table{Sheet: t.texts.Header.Sheet, Row: t.texts.Header.Row, Rows: t.end}
	for i := range t.known {
		described.Columns = append(described.Columns, t.texts.Describe(i, t.meaningOf(i).String()))
	}
	t.Tables = []sheet.Table{described}
}

// noteColumns names the columns that are read under another heading than their meaning, and those that are not read.
func (t *table) noteColumns() {
	var read, unread []string
	for i, text := range t.texts.Headings {
		m := t.meaningOf(i)
		if m != ignored && !t.mapped[i] && !strings.EqualFold(strings.TrimSuffix(sheet.Fold(text), "s"), m.String()) {
			read = append(read, fmt.Sprintf("%s as the %s", sheet.Excerpt(text), m))
		}
	}
	for _, i := range t.unread() {
		unread = append(unread, sheet.Excerpt(t.texts.Headings[i]))
	}

	if len(unread) > 0 {
		t.noteFirst("ignoring columns: %s; --column HEADING=MEANING reads one", strings.Join(unread, ", "))
	}
	if len(read) > 0 {
		t.noteFirst("reading %s", strings.Join(read, ", "))
	}
}

// flag returns the flag that gives a column a meaning.
func (t *table) flag(index int, m meaning, why string) *sheet.Flag {
	return &sheet.Flag{Name: sheet.FlagColumn, Value: t.texts.Describe(index, "").Key + "=" + m.String(), Why: why}
}

// blame returns a problem with the cell of line that has the meaning m.
func (t *table) blame(line *sheet.TextRow, m meaning, cause string) *sheet.Problem {
	problem := &sheet.Problem{Location: line.Location, Column: m.String(), Value: t.cell(line, m), Cause: cause}
	if len(t.columns[m]) > 0 {
		problem.Column = t.texts.Headings[t.columns[m][0]]
	}
	return problem
}
