package sheet

import (
	"errors"
	"fmt"
	"math"

	"dems"
)

// The limits of a file that Open reads.
const (
	// MaxFileBytes is the size of the largest file. A million events with titles take about 100 MB.
	MaxFileBytes = 256 << 20
	// MaxUnpackedBytes is what a workbook may unpack to. A million events take about 700 MB.
	MaxUnpackedBytes = 1 << 30
	// MaxRows is how many rows, or lines of NDJSON, a file may have. Empty ones do not count.
	MaxRows = 2_000_000

	// maxSharedStrings bounds the different texts of a workbook. Each takes 4 bytes of memory.
	maxSharedStrings = 5_000_000
	// maxRepeatedBytes limits the text that is copied into cells from shared texts, and separately from merged cells. A
	// table with more would be too large as CSV.
	maxRepeatedBytes = MaxFileBytes
	// maxElements bounds the XML elements of the styles, and of each other part that describes a workbook. Excel
	// has at most 65,490 styles, of a few elements each.
	maxElements = 500_000
	// maxSheets and maxFormats bound lists that are searched from their beginning for each sheet or cell.
	maxSheets, maxFormats = 10_000, 10_000
	// maxSheetCells bounds the cells of all sheets that are read, with the empty ones before the last of each row.
	// An empty row counts as a cell.
	maxSheetCells = 100_000_000
	// maxRowBytes bounds a row of text. It ends the search for a quote that is never closed.
	maxRowBytes = 1 << 20
)

// The limits of Texts, which stay in memory. They leave room for several of the largest halls in one file.
const (
	maxTextRows      = 500_000
	maxTextColumns   = 256
	maxTextCells     = 10_000_000
	maxTextBytes     = 128 << 20
	maxDocumentBytes = 64 << 20 // pretix takes up to 600 bytes for a seat
)

// The limits of every file.
const (
	// maxPacking is the highest compression ratio of a workbook's XML. Real tables reach 10 to 30.
	maxPacking = 200
	// smallUnpackedBytes is what a workbook may unpack to however small it is.
	smallUnpackedBytes = 8 << 20
	// maxFormatCharacters is the longest number format of Excel. A format can repeat the text of its cell.
	maxFormatCharacters = 255
	// maxMergedRanges bounds the ranges of merged cells in a sheet. Each takes 16 bytes.
	maxMergedRanges = 5_000_000
	// maxDepth bounds the nesting of a workbook's XML, and maxAttributes the attributes of an element.
	maxDepth, maxAttributes = 100, 1000
	// maxNameBytes bounds the name of a sheet, for which Excel allows 31 characters, and the ID of its part.
	maxNameBytes = 256
	// maxNumberBytes is more than any number in a cell has.
	maxNumberBytes = 64
	// maxLineBytes is the longest line that a batch stream takes.
	maxLineBytes = 64 << 10
	// maxPlanLineBytes is the longest putPlan.
	maxPlanLineBytes = dems.MaxPlanBytes + 1<<10
	// maxBlockingLineBytes is the longest addEvent that blocks places.
	maxBlockingLineBytes = 256 << 10
	// headerRows is how many rows, without empty ones, are searched for the header.
	headerRows = 100
)

// Limits bound the memory and the time that a file can take.
type Limits struct {
	// InMemory says that no temporary file is written. The other limits then bound the memory.
	InMemory bool
	// Pause is called between small steps of the work on a file, unless it is nil. It may let other work go first.
	Pause func()

	FileBytes int
	Rows      int // or lines of NDJSON; empty ones do not count
	RowBytes  int // of the text in one row
	Columns   int
	Cells     int // of all sheets, with the empty ones before the last of each row
	TextBytes int // of all cells, as they are shown

	// The rest is about workbooks.

	UnpackedBytes int
	Parts         int // of the archive
	Sheets        int
	Formats       int // of numbers
	Elements      int // of the styles, and of each other part that describes the workbook
	Texts         int // shared texts
}

// fileLimits are the limits of Open. Those that are math.MaxInt are already bounded by the others.
var fileLimits = Limits{
	FileBytes: MaxFileBytes, Rows: MaxRows, RowBytes: maxRowBytes, Columns: math.MaxInt,
	Cells: maxSheetCells, TextBytes: math.MaxInt,

	UnpackedBytes: MaxUnpackedBytes, Parts: math.MaxInt, Sheets: maxSheets, Formats: maxFormats, Elements: maxElements,
	Texts: maxSharedStrings,
}

// repeatedBytes is maxRepeatedBytes, or l.TextBytes if that is lower.
func (l *Limits) repeatedBytes() int { return min(l.TextBytes, maxRepeatedBytes) }

// limitError says that a file is beyond a limit. It need not be damaged.
type limitError struct{ error }

// IsLimit reports whether an error says that a file is beyond a limit.
func IsLimit(err error) bool {
	_, found := errors.AsType[limitError](err)
	return found
}

// Beyond returns an error for which IsLimit is true.
func Beyond(format string, arguments ...any) error {
	return limitError{fmt.Errorf(format, arguments...)}
}

// beyond is Beyond for a limit that only workbooks have.
func beyond(format string, arguments ...any) error {
	return Beyond(format+"; save the table as CSV", arguments...)
}

func (l *Limits) tooLargeUnpacked() error {
	return Beyond("the workbook is too large when unpacked: the limit is %s; split it, or save it as CSV",
		spellBytes(l.UnpackedBytes))
}

func (l *Limits) tooManyElements(part string) error {
	return beyond("the part %s has too many elements: the limit is %d", part, l.Elements)
}

func (l *Limits) fileTooLarge() error {
	return Beyond("the file is too large: the limit is %s; split it", spellBytes(l.FileBytes))
}

func (l *Limits) tooManyRows() error {
	return Beyond("the file has too many rows: the limit is %d; split it", l.Rows)
}

func (l *Limits) tooManyColumns(row int) error {
	return Beyond("row %d has too many columns: the limit is %d; remove some", row, l.Columns)
}

func (l *Limits) tooManyCells() error {
	return Beyond("the file has too many cells: the limit is %d; remove columns", l.Cells)
}

func (l *Limits) tooMuchRepeated() error {
	return Beyond("the workbook repeats too much text: the limit is %s; split it, or remove columns",
		spellBytes(l.repeatedBytes()))
}

func spellBytes(bytes int) string {
	if bytes < 1<<20 {
		return fmt.Sprintf("%d KiB", bytes>>10)
	}
	return fmt.Sprintf("%d MiB", bytes>>20)
}
