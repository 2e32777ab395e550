package planfile

import (
	"slices"
	"strings"
	"unicode"

	"dems/internal/importing/sheet"
)

// fillDown copies a section or a row into the empty cells below it. Merged cells are saved with their value in the
// first line only.
func (t *table) fillDown() {
	// An unread first column such as "Level" may turn out to be part of the section's name.
	if t.known[0].meaning == section && t.meaningOf(0) == ignored && t.looksMerged(0, nil) {
		t.fillColumn(0, nil)
	}

	var outer []int
	for _, index := range slices.Concat(slices.Sorted(slices.Values(t.columns[section])), t.columns[row]) {
		if t.meaningOf(index) != place && t.looksMerged(index, outer) {
			t.note("an empty cell of the column %s repeats the one above it", sheet.Excerpt(t.texts.Headings[index]))
			t.fillColumn(index, outer)
		}
		outer = append(outer, index)
	}
}

// looksMerged reports whether the column at index has empty cells below its values, and never repeats a value in the
// next line. Lines are compared only if they agree in the columns outer, which for a row are those of its section.
func (t *table) looksMerged(index int, outer []int) (hasEmpty bool) {
	all := t.texts.Rows[:t.end]
	for i := 1; i < len(all); i++ {
		above, text := all[i-1].Cell(index), all[i].Cell(index)
		if above == "" || !continues(&all[i-1], &all[i], outer) {
			continue
		}
		if text == above {
			return false
		}

		// Places such as W1 below numbers may well have no row.
		isApart := t.meaningOf(index) == row && t.beginsWithLetter(&all[i]) && !t.beginsWithLetter(&all[i-1])
		hasEmpty = hasEmpty || text == "" && !isApart && all[i].Problem == nil
	}
	return hasEmpty && (outer != nil || all[0].Cell(index) != "")
}

func (t *table) beginsWithLetter(line *sheet.TextRow) bool {
	return strings.IndexFunc(t.cell(line, place), unicode.IsLetter) == 0
}

func continues(above, line *sheet.TextRow, outer []int) bool {
	differs := func(index int) bool { return above.Cell(index) != line.Cell(index) }
	return above.Sheet == line.Sheet && line.Problem == nil && !slices.ContainsFunc(outer, differs)
}

// fillColumn works on a copy, since other readings of the file give its columns other meanings.
func (t *table) fillColumn(index int, outer []int) {
	all := slices.Clone(t.texts.Rows)
	for i := 1; i < t.end; i++ {
		if line := &all[i]; line.Cell(index) == "" && continues(&all[i-1], line, outer) {
			cells := make([]string, max(len(line.Cells), index+1))
			copy(cells, line.Cells)
			cells[index], line.Cells = all[i-1].Cell(index), cells
		}
	}

	t.texts = new(*t.texts)
	t.texts.Rows = all
}
