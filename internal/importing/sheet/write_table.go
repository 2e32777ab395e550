package sheet

import (
	"io"
	"iter"

	"github.com/xuri/excelize/v2"
)

// WriteWorkbook writes any table as a workbook. The values of a row are strings, numbers or nil, and a string stays text
// whatever it looks like. WriteWorkbook calls pause after each row.
func WriteWorkbook(target io.Writer, headings []string, rows iter.Seq2[[]any, error], pause func()) error {
	columns := make([]outputColumn, len(headings))
	for i, heading := range headings {
		columns[i].name = heading
	}

	w, err := newWorkbookWriter(target, "List", columns, excelize.TotalRows)
	if err != nil {
		return err
	}

	for values, err := range rows {
		if err == nil {
			err = w.writeValues(values)
		}
		if err != nil {
			return err
		}
		pause()
	}
	return w.finish()
}
