package imports

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json/v2"
	"io"

	"dems"
	"dems/frontend/rest/internal/api"
	"dems/internal/importing/sheet"
)

var errTableSize = dems.Errorf(dems.PayloadTooLarge, "The table is too large: the limits are %d MiB, %d cells, %d columns, "+
	"and %d KiB for a line. Use demsctl export instead.", maxTableBytes>>20, maxTableCells, fileLimits.Columns, fileLimits.RowBytes>>10)

// Workbook converts an uploaded table to an xlsx file. It contacts no node. It takes turns with the imports, because it
// can need as much memory as one of them.
func (s *Server) Workbook(ctx context.Context, request Request) ([]byte, error) {
	var file bytes.Buffer
	err := s.inTurn(ctx, &request, func(ctx context.Context, limits sheet.Limits) error {
		text, err := unpackTable(request.File)
		if err != nil {
			return err
		}

		headings, rows, err := splitTable(text)
		if err != nil {
			return err
		}

		return sheet.WriteWorkbook(&file, headings, func(yield func([]any, error) bool) {
			number := 1
			for line := range bytes.Lines(rows) {
				number++
				values, err := parseRow(line, number, len(headings))
				if err == nil {
					err = ctx.Err()
				}
				if !yield(values, err) {
					return
				}
			}
		}, limits.Pause)
	})
	return file.Bytes(), err
}

// unpackTable returns the text in file, which may be compressed with gzip.
func unpackTable(file []byte) ([]byte, error) {
	if !bytes.HasPrefix(file, []byte("\x1f\x8b")) {
		return file, nil
	}

	var text []byte
	unpacked, err := gzip.NewReader(bytes.NewReader(file))
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(unpacked, maxTableBytes+1))
	}

	switch {
	case err != nil:
		return nil, api.Malformed("The gzip file is damaged or incomplete. Send it again.")
	case len(text) > maxTableBytes:
		return nil, errTableSize
	}
	return text, nil
}

// splitTable returns the headings in the first line of text, and the remaining lines. It rejects a table that is too
// large before any work is spent on its rows.
func splitTable(text []byte) (headings []string, rows []byte, err error) {
	// XML needs five bytes for each of these characters. JSON writes the others that XML escapes with a backslash.
	size := len(text)
	for _, escaped := range []byte(`&<>'\`) {
		size += 4 * bytes.Count(text, []byte{escaped})
	}
	if size > maxTableBytes {
		return nil, nil, errTableSize
	}

	lines := 0
	for line := range bytes.Lines(text) {
		if len(line) > fileLimits.RowBytes {
			return nil, nil, errTableSize
		}
		lines++
	}

	first, rows, _ := bytes.Cut(text, []byte("\n"))
	if json.Unmarshal(first, &headings) != nil || len(headings) == 0 {
		return nil, nil, api.Malformed(`Line 1 must be a JSON array of headings, such as ["Name","Seats"].`)
	}
	if len(headings) > fileLimits.Columns || lines*len(headings) > maxTableCells {
		return nil, nil, errTableSize
	}
	return headings, rows, nil
}

// parseRow returns the cells of the line with the given number. Its errors don't quote the line, which may have names.
func parseRow(line []byte, number, columns int) (values []any, err error) {
	if json.Unmarshal(line, &values) != nil || len(values) != columns {
		return nil, api.Malformed("Line %d must be a JSON array with one value for each of the %d headings.", number, columns)
	}

	for _, value := range values {
		switch value := value.(type) {
		case nil, float64:
		case string:
			if sheet.ExceedsCell(value) {
				return nil, api.Malformed("Line %d has a text that is too long for a cell of a workbook. Shorten it.", number)
			}
		default:
			return nil, api.Malformed("Line %d has a value that is not a string, a number or null.", number)
		}
	}
	return values, nil
}
