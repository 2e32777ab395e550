package sheet

import (
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dems/internal/program/input"
)

// Values holds the value that --set assigns to each column, or "".
type Values [columnCount]string

// set takes a value of --set, such as date=2031-03-04.
func (v *Values) set(text string) error {
	name, value, _ := strings.Cut(text, "=")
	found, known := knownMeaning(name)
	value = input.Trim(value)
	switch {
	case value == "":
		return errors.New("use COLUMN=VALUE, such as date=2031-03-04")
	case !known:
		return fmt.Errorf("the part before the = must be one of %s", strings.TrimSuffix(meanings(), ", "+colIgnored.String()))
	case value == eventBlank:
		return errors.New("specify the event in place of " + eventBlank + ", such as seminar/TORE040331; demsctl " +
			"export events lists them")
	case value == dateBlank:
		return errors.New("specify the date in place of " + dateBlank + ", such as 2031-03-04")
	}

	v[found.column] = value
	return nil
}

// HasEvent reports whether --set specifies the event, as it does for a guest list from another application.
func (v *Values) HasEvent() bool { return v[colEventID] != "" }

// These placeholders appear in advised flags, for values that only the user knows.
const eventBlank, dateBlank = "TYPE/ID", "YYYY-MM-DD"

// Choice is a value of --only. It chooses the rows that have one of some values in a column.
type Choice struct {
	column Mapping // only its heading is used
	values []string
}

// parseChoice parses a text such as Status=Paid,Attending. The values are a row of CSV.
func parseChoice(text string) (Choice, error) {
	heading, list, hasList := strings.Cut(text, "=")
	reader := csv.NewReader(strings.NewReader(list))
	reader.LazyQuotes, reader.TrimLeadingSpace = true, true

	values, err := reader.Read()
	if !hasList || input.Trim(heading) == "" || err != nil {
		return Choice{}, errors.New("use HEADING=VALUES, with commas between the values, such as 'Status=Paid,Attending'")
	}

	choice := Choice{column: newMapping(input.Trim(heading), colIgnored)}
	for _, value := range append(values, list) { // the whole list may be one value with a comma
		choice.values = append(choice.values, plainValue(value))
	}
	return choice, nil
}

// plainValue returns a cell as choices compare it.
func plainValue(text string) string {
	if isPlaceholder(input.Trim(text)) {
		return ""
	}
	return strings.ToLower(oneLine(plainDigits(text)))
}

// choiceFlag returns the flag that chooses some values of a column.
func (t *table) choiceFlag(index int, values []string, why string) *Flag {
	var list strings.Builder
	writer := csv.NewWriter(&list)
	_ = writer.Write(values) // writing to a strings.Builder cannot fail
	writer.Flush()

	return &Flag{Name: FlagOnly, Value: t.key(index) + "=" + strings.TrimSuffix(list.String(), "\n"), Why: why}
}

// findChosen returns the chosen values by the index of their column. Two choices for one column add up.
func findChosen(header []cell, choices []Choice) map[int][]string {
	chosen := make(map[int][]string)
	for _, choice := range choices {
		if found := choice.column.find(header); len(found) > 0 {
			chosen[found[0]] = append(chosen[found[0]], choice.values...)
		}
	}
	return chosen
}

// checkChosen rejects an --only that matches no row, because it must be mistyped.
func (l *layout) checkChosen() {
	for i := range l.cells {
		values, wanted := &l.profiles[i], l.chosen[i]
		isWanted := func(sample string) bool { return slices.Contains(wanted, plainValue(sample)) }

		mayBeMet := len(values.samples) == maxSamples || values.filled < l.rows && isWanted("")
		// If all guests have been refunded, Paid is no typing error, and the import must ask about their tickets.
		isCalledOff := values.only(mayCancel) && slices.ContainsFunc(wanted, mayAgree)
		if wanted != nil && l.rows > 0 && !mayBeMet && !isCalledOff && !slices.ContainsFunc(values.samples, isWanted) {
			l.refuse(nil, "no row matches: the column %s has %s; correct --only", Excerpt(l.heading(i)), l.countValues(i))
		}
	}
}

// unmetChoice returns the index of the first column in which the row has no chosen value, or -1.
func (p *rowParser) unmetChoice() int { return firstUnmet(p.chosen, p.cellAt) }

func firstUnmet(chosen map[int][]string, cellAt func(int) string) int {
	unmet := -1
	for index, values := range chosen {
		if (unmet < 0 || index < unmet) && !slices.Contains(values, plainValue(cellAt(index))) {
			unmet = index
		}
	}
	return unmet
}
