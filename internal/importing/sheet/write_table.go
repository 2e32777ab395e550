package sheet

import (
	"io"
	"iter"
	"os"

	"github.com/xuri/excelize/v2"
)

// WriteWorkbook writes any table as a workbook. The values of a row are strings, numbers or nil, and a string stays text
// whatever it looks like. WriteWorkbook calls pause after each small step of work.
//
// It creates no file, so the caller must limit the table to what fits into memory.
func WriteWorkbook(target io.Writer, headings []string, rows iter.Seq2[[]any, error], pause func()) error {
	columns := make([]outputColumn, len(headings))
	for i, heading := range headings {
		columns[i].name = heading
	}

	// excelize moves a long sheet to a temporary file if it can create one, which would put guests' names on a server's disk.
	w, err := newWorkbookWriter(target, "List", columns, excelize.TotalRows, excelize.Options{TmpDir: os.DevNull})
	defer w.release()
	if err != nil {
		return err
	}
	w.pause = pause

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
