package planfile

import (
	"fmt"
	"slices"
	"strings"

	"dems/internal/importing/sheet"
)

// pretix describes a row by its row_label, and its seats by its seat_label. Both may have a placeholder for the number.
const placeholder = "%s"

// rowLabels has the labels of the rows with seats, by the name of their zone.
type rowLabels struct {
	ofNumber map[rowName]string // the first label of the rows with a number
	differ   map[rowName]bool   // the rows with that number have several labels
	numberOf map[rowName]string // the first number of the rows with a label
	isShared map[rowName]bool   // the rows with that label have several numbers
}

func findRowLabels(zones []pretixZone) *rowLabels {
	l := &rowLabels{make(map[rowName]string), make(map[rowName]bool), make(map[rowName]string), make(map[rowName]bool)}
	enter := func(first map[rowName]string, several map[rowName]bool, key rowName, value string) {
		if former, seen := first[key]; !seen {
			first[key] = value
		} else if former != value {
			several[key] = true
		}
	}

	for _, zone := range zones {
		for _, r := range zone.Rows {
			if len(r.Seats) > 0 {
				enter(l.ofNumber, l.differ, rowName{zone.Name, r.Number}, r.Label)
				enter(l.numberOf, l.isShared, rowName{zone.Name, r.Label}, r.Number)
			}
		}
	}
	return l
}

// nameOf returns the name under which the seats of a row are gathered, and the label that this name leaves out. Rows with
// one number are the fragments of one row, unless their labels tell them apart.
func (l *rowLabels) nameOf(zone string, r pretixRow) (name, label string) {
	isNeeded := r.Label != "" && l.differ[rowName{zone, r.Number}]
	switch {
	case isNeeded && l.isShared[rowName{zone, r.Label}] && !strings.Contains(r.Label, placeholder):
		return r.Label + " " + r.Number, ""
	case isNeeded:
		return strings.Replace(r.Label, placeholder, r.Number, 1), ""
	case addsNothing(r.Label, r.Number, row):
		return r.Number, ""
	}
	return r.Number, r.Label
}

// addsNothing reports whether a label has only a number and the word for a row or a place, as "Row %s" does.
func addsNothing(label, number string, of meaning) bool {
	word := strings.TrimSuffix(strings.ReplaceAll(label, placeholder, ""), number)
	found, known := headingOf(word)
	isKindOfRow := slices.Contains([]string{"table", "box", "tisch", "mesa"}, sheet.Fold(word))
	return sheet.Fold(word) == "" || known && found.meaning == of && !isKindOfRow
}

// applyLabels names a row by a label such as "Royal Box", if no other row of its section has that. It comes after face,
// which needs the numbers.
func (c *converter) applyLabels() {
	keepers := c.keepersOfNumbers()
	for _, r := range c.rows {
		label := c.labels[r.rowName]
		name := fitPart(label)
		switch {
		case name == "":
		case keepers[r]:
			c.omit("row labels, in favour of the numbers", fmt.Sprintf("%s of %s", sheet.Excerpt(label), r))
		default:
			r.row = c.noteRename(row, r.row, name)
		}
	}
}

// keepersOfNumbers returns the rows that keep their numbers as names, because their labels are empty, are not unique or
// have a placeholder. This spreads: if row 1 keeps its number, a row with the label "1" must keep its own, too.
func (c *converter) keepersOfNumbers() map[*hallRow]bool {
	wanted := func(r *hallRow) rowName { return rowName{r.section, fitPart(c.labels[r.rowName])} }
	claimants := make(map[rowName][]*hallRow)
	for _, r := range c.rows {
		claimants[wanted(r)] = append(claimants[wanted(r)], r)
	}

	keepers := make(map[*hallRow]bool)
	var keep func(*hallRow)
	keep = func(r *hallRow) {
		if keepers[r] {
			return
		}
		keepers[r] = true
		for _, other := range claimants[r.rowName] {
			keep(other)
		}
	}

	for _, r := range c.rows {
		if name := wanted(r); name.row == "" || len(claimants[name]) > 1 || strings.Contains(c.labels[r.rowName], placeholder) {
			keep(r)
		}
	}
	return keepers
}

// omission is a kind of information in the file that a seating plan cannot store.
type omission struct {
	kind, example string
	count         int
}

// omit counts something that is left out, for noteOmissions.
func (c *converter) omit(kind, example string) {
	at := slices.IndexFunc(c.omissions, func(o omission) bool { return o.kind == kind })
	if at < 0 {
		at, c.omissions = len(c.omissions), append(c.omissions, omission{kind: kind, example: example})
	}
	c.omissions[at].count++
}

func (c *converter) noteOmissions() {
	for _, o := range slices.Backward(c.omissions) {
		if o.count > 1 {
			o.example += fmt.Sprintf(" and %d more", o.count-1)
		}
		c.noteFirst("the plan leaves out %s: %s", o.kind, o.example)
	}
}
