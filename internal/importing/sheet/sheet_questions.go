package sheet

import (
	"fmt"
	"regexp"
	"strings"
)

// FlagHiddenRows says what to do with the rows that a workbook hides.
const FlagHiddenRows = "hidden-rows"

// The values of --hidden-rows.
const readHidden, skipHidden = "read", "skip"

// listedHiddenRows is how many hidden rows of a sheet a question shows.
const listedHiddenRows = 10

// unwantedSheet matches the folded names of sheets whose rows are probably not to be booked or put on sale.
var unwantedSheet = regexp.MustCompile(`cancel|annul|refund|rembours|desist|wait(ing)?list|attente|draft|brouillon`)

// askAboutSheets adds a problem for each sheet that has rows which may not be meant for the import. They are hidden, for
// example by a filter, or their sheet is one of several and has a name such as "Waiting list".
func (r *Reading) askAboutSheets() {
	for _, t := range r.file.tables {
		if t.hidden != nil && r.options.hiddenRows == "" {
			r.Problems = append(r.Problems, &Problem{
				Location: Location{Sheet: t.sheet, Row: t.hidden[0]},
				Cause: fmt.Sprintf("the sheet has hidden rows, starting with %s; pass --%s skip or --%[2]s read",
					strings.ReplaceAll(strings.Trim(fmt.Sprint(t.hidden), "[]"), " ", ", "), FlagHiddenRows),
				Answers: []Flag{
					{Name: FlagHiddenRows, Value: skipHidden, Why: "imports only the rows that the spreadsheet shows"},
					{Name: FlagHiddenRows, Value: readHidden, Why: "imports the hidden rows, too"},
				},
			})
		}

		isAmongOthers := len(r.file.Sheets) > 1 && !r.file.isSheetChosen && t.rows > 0 && !t.unguarded
		if isAmongOthers && (mayCancel(t.sheet) || unwantedSheet.MatchString(foldName(t.sheet))) {
			r.Problems = append(r.Problems, &Problem{
				Location: Location{Sheet: t.sheet, Row: t.number},
				Cause: "the name of this sheet suggests that its rows are not to be imported; choose a sheet " +
					"with --sheet, or hide this one",
			})
		}
	}
}
