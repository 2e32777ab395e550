package sheet

import "fmt"

// The limits of a file.
const (
	// MaxFileBytes is the size of the largest file. A million events with titles take about 100 MB.
	MaxFileBytes = 256 << 20
	// MaxUnpackedBytes is what a workbook may unpack to. A million events take about 700 MB.
	MaxUnpackedBytes = 1 << 30
	// MaxRows is how many rows, or lines of NDJSON, a file may have. Empty ones do not count.
	MaxRows = 2_000_000

	// maxLoadedBytes bounds the parts of a workbook that excelize keeps in memory, such as pictures.
	maxLoadedBytes = 64 << 20
	// maxSharedStrings bounds the different texts of a workbook. excelize keeps 40 bytes for each.
	maxSharedStrings = 5_000_000
	// maxPacking is how many times its size the XML of a workbook may have. Tables reach 10 to 30.
	maxPacking = 200
	// smallUnpackedBytes is what a workbook may unpack to however small it is.
	smallUnpackedBytes = 8 << 20
	// maxRepeatedBytes bounds the text that cells get from shared texts, and that which they get from merged cells.
	// The same table would be too large as CSV.
	maxRepeatedBytes = MaxFileBytes
	// maxElements bounds the XML elements of the styles, and of each other part that describes a workbook. Excel
	// has at most 65,490 styles, of a few elements each.
	maxElements = 500_000
	// maxFormulas bounds the list of a workbook's formulas. No more real entries fit into maxLoadedBytes.
	maxFormulas = 4_000_000
	// maxSheets and maxFormats bound lists that excelize searches from their beginning for each sheet or cell.
	maxSheets, maxFormats = 10_000, 10_000
	// maxFormatCharacters is the longest number format of Excel. A format can repeat the text of its cell.
	maxFormatCharacters = 255
	// maxMergedRanges bounds the ranges of merged cells in a sheet. Each takes 16 bytes.
	maxMergedRanges = 5_000_000
	// maxSheetCells bounds the cells of all sheets that are read, with the empty ones before the last of each row.
	// An empty row counts as a cell.
	maxSheetCells = 100_000_000
	// maxDepth bounds the nesting of a workbook's XML.
	maxDepth = 100
	// maxRowBytes bounds a row of text. It ends the search for a quote that is never closed.
	maxRowBytes = 1 << 20
	// maxLineBytes is the longest line that a batch stream takes.
	maxLineBytes = 64 << 10
	// headerRows is how many rows, without empty ones, are searched for the header.
	headerRows = 100
)

var (
	errFileSize = fmt.Errorf("the file is too large: the limit is %d MiB; split it", MaxFileBytes>>20)
	errRows     = fmt.Errorf("the file has too many rows: the limit is %d; split it", MaxRows)
)
