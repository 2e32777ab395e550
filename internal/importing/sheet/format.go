package sheet

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"strings"

	"dems/internal/program/safetext"
)

// Format is a kind of file.
type Format string

// The formats. CSV stands for any text with separators, so also for TSV.
const (
	CSV    Format = "csv"
	XLSX   Format = "xlsx"
	NDJSON Format = "ndjson"
	JSON   Format = "json" // a single JSON document, which only OpenTexts accepts
)

const saveAs = "save it as xlsx or CSV"

// signatures are the first bytes of files that people may take for a table.
var signatures = []struct{ start, what string }{
	{"\xd0\xcf\x11\xe0", "an .xls file of an old Excel, or a workbook with a password; " + saveAs + ", without one"},
	{"%PDF-", "a PDF file; save the table as xlsx or CSV"},
	{"\x1f\x8b", "compressed with gzip; unpack it"},
	{"\x28\xb5\x2f\xfd", "compressed with zstd; unpack it"},
	{"\xfd7zXZ", "compressed with xz; unpack it"},
	{"7z\xbc\xaf", "a 7z archive; unpack it"},
	{"SQLite format", "an SQLite database; save the table as CSV"},
	{"PAR1", "a Parquet file; save the table as CSV"},
	{`{\rtf`, "an RTF document; save the table as xlsx or CSV"},
}

var (
	jsonObject = regexp.MustCompile(`^\s*\{\s*["}]`)
	jsonArray  = regexp.MustCompile(`^\s*\[\s*[{\]]`)
	jsonRows   = regexp.MustCompile(`^\s*\[\s*\[\s*"`)
	jsonOp     = regexp.MustCompile(`"op"\s*:`)
	// jsonDocument matches the start of an object that spans several lines or contains a list of objects.
	jsonDocument = regexp.MustCompile(`^\s*\{[ \t]*(?:[\r\n]|(?:"[^"]*"\s*:[^\n\[{]*)?[\[{][ \t]*[\r\n{])`)
	yaml         = regexp.MustCompile(`^(?:---\s+)?(?:\w+:\s+)?- \w+: .*\n +\w+:`)
	markup       = regexp.MustCompile(`(?i)^\s*<(\?xml|!doctype|html|table|meta)`)
	iCalendar    = regexp.MustCompile(`(?i)^\s*BEGIN:VCALENDAR`)
)

// head returns the first bytes of a stream.
func head(source io.Reader, length int64) ([]byte, error) {
	return io.ReadAll(io.LimitReader(source, length))
}

// isArchive reports whether a file is a zip archive, as workbooks are. It rejects other binary files.
func isArchive(start []byte) (bool, error) {
	for _, signature := range signatures {
		if bytes.HasPrefix(start, []byte(signature.start)) {
			return false, fmt.Errorf("the file is %s", signature.what)
		}
	}
	return bytes.HasPrefix(start, []byte("PK\x03\x04")), nil
}

// textFormat returns the format of decoded text. It goes by the content, because file names are often wrong. The
// extensions .ndjson and .jsonl also select NDJSON, unless the content is recognised as an unsupported format.
func textFormat(name string, start []byte) (Format, error) {
	extension := strings.ToLower(filepath.Ext(name))
	hasOps := jsonOp.Match(start)

	switch {
	case jsonArray.Match(start) && hasOps:
		return "", convertJSON("array of operations", NDJSON, "-c '.[]'", name)
	case jsonArray.Match(start):
		return "", convertJSON("array", CSV, "-r '"+recordsToCSV+"'", name)
	case jsonRows.Match(start):
		return "", convertJSON("array", CSV, "-r '.[] | @csv'", name)
	case jsonDocument.Match(start) && !hasOps:
		return "", convertJSON("document", CSV, "-r 'first(.. | arrays | select(.[0] | objects)) | "+recordsToCSV+"'", name)
	case yaml.Match(start):
		return "", errors.New("the file is YAML, which cannot be imported; convert its list to a table, for " +
			"example with yq -o csv")
	case markup.Match(start):
		return "", errors.New("the file is HTML or XML; open it in a spreadsheet and " + saveAs)
	case iCalendar.Match(start):
		return "", errors.New("the file is iCalendar, which cannot be imported; save the events as xlsx or CSV")
	case jsonObject.Match(start) || extension == ".ndjson" || extension == ".jsonl":
		return NDJSON, nil
	case len(bytes.TrimSpace(start)) == 0 && len(start) < sampleBytes:
		return "", errors.New("the file is empty")
	}
	return CSV, nil
}

// recordsToCSV is a jq filter that turns an array of objects into a table with a column for each key. Lists stay JSON.
const recordsToCSV = `(add | keys_unsorted) as $k | $k, (.[] | [.[$k[]]] | map(iterables |= tojson)) | @csv`

// convertJSON returns the error for the file name, which is a kind of JSON that jq converts to format with arguments.
func convertJSON(kind string, format Format, arguments, name string) error {
	switch {
	case name == "" || name == "-":
		name = "FILE"
	case strings.HasPrefix(name, "-"):
		name = "./" + name
	}
	return fmt.Errorf("the file is a JSON %s, which cannot be imported; convert it to %s, and import the result: jq %s %s > %s",
		kind, strings.ToUpper(string(format)), arguments, safetext.ShellWord(name), safetext.ShellWord(name+"."+string(format)))
}
