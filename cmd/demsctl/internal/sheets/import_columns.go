package sheets

import (
	"fmt"
	"slices"
	"strings"

	"dems/cmd/internal/cli"
	"dems/internal/importing/sheet"
)

// showColumns prints which column is read as which field, with its first value. An unattended import of events, or of
// bookings with IDs, prints nothing, because it involves no guesses about people.
func (j *importJob) showColumns(p *cli.Program, tables []sheet.Table) {
	for _, table := range shownTables(tables, p.ShowsNames(p.Stderr)) {
		if !j.dryRun && !p.Chatty && !slices.ContainsFunc(table.Columns, isPersonal) {
			continue
		}

		for _, column := range table.Columns {
			if fields := fieldsOf(column); len(fields) > 0 && len(column.Samples) > 0 {
				p.Note(fmt.Sprintf("%s is read as %s, such as %s",
					nameColumn(table, column), strings.Join(fields, " and "), sheet.Excerpt(column.Samples[0])))
			}
		}
	}
}

func nameColumn(table sheet.Table, column sheet.Column) string {
	name := fmt.Sprintf("column %s %s", column.Letters, sheet.Excerpt(column.Heading))
	if table.Sheet != "" {
		return fmt.Sprintf("sheet %q, %s", table.Sheet, name)
	}
	return name
}

// fieldsOf returns the meanings of column, as --column spells them. A name or an address can also be a part of the ID.
func fieldsOf(column sheet.Column) []string {
	return slices.DeleteFunc([]string{column.Contact, column.Meaning}, func(field string) bool { return field == "" || field == "ignore" })
}

func isPersonal(column sheet.Column) bool { return column.Contact != "" || column.Meaning == "person" }

// shownTables returns tables as they may be printed. Unless showsNames is true, the samples that may be names or addresses
// are cut to their initials.
func shownTables(tables []sheet.Table, showsNames bool) (shown []sheet.Table) {
	if showsNames {
		return tables
	}

	for _, table := range tables {
		table.Columns = slices.Clone(table.Columns)
		for i, column := range table.Columns {
			table.Columns[i].Samples = maskedSamples(column)
		}
		shown = append(shown, table)
	}
	return shown
}

func maskedSamples(column sheet.Column) []string {
	isIgnored := len(fieldsOf(column)) == 0 // it may contain anything
	mayBePersonal := isIgnored || isPersonal(column) || column.Meaning == "customerID"

	samples := slices.Clone(column.Samples)
	for i, sample := range samples {
		if mayBePersonal || strings.Contains(sample, "@") {
			samples[i] = sheet.Initials(sample)
		}
	}
	return samples
}
