package imports

import (
	"time"

	"dems/cluster"
	"dems/internal/importing/sheet"
)

const (
	// MaxFileBytes is the size of the largest file.
	MaxFileBytes = 8 << 20

	// UploadTimeout is how long a whole file may take to arrive, and StallTimeout is the longest pause within an
	// upload.
	UploadTimeout, StallTimeout = 30 * time.Second, 5 * time.Second
	// planTimeout limits the time for reading a file and comparing it with the cluster, and sendTimeout the time for
	// sending its changes.
	planTimeout, sendTimeout = 30 * time.Second, 30 * time.Second

	// maxMappings is how often each repeatable option, such as a column mapping, may appear in a request. Each mapping
	// is compared with every column heading.
	maxMappings = 100
	// maxEvents limits how many of the cluster's events are kept in memory for the comparison. maxEventsOfDay limits
	// the events on one day, with all of which a row may have to be compared.
	maxEvents, maxEventsOfDay = 50_000, 2_000
	// maxKeptBytes limits the memory for the texts of those events, and for the seats that are compared. It is twice
	// fileLimits.TextBytes.
	maxKeptBytes = 32 << 20
	// commandsAtOnce is how many commands are passed to the cluster together. It is the size of a batch.
	commandsAtOnce = 512
	// changesAtOnce is the size of a page of the history. It is the most that the front end holds without scanning twice.
	changesAtOnce = 256
	// addressesAtOnce is how many addresses are looked up concurrently. They fill half of a request to a node, which
	// leaves room for other reads.
	addressesAtOnce = cluster.MaxQueries / 2
)

// These limit a table that becomes a workbook. They allow for a list of 100,000 tickets. The table and the compressed
// workbook are both in memory, which is no more than an import needs.
const (
	maxTableBytes = 20 << 20
	maxTableCells = 1_200_000
)

// These limit the size of a report.
const (
	maxListed     = 100 // listed changes; updates and other changes are counted separately
	maxExamples   = 10  // example rows for each kind of problem
	maxNotes      = 50
	maxCharacters = 200  // the length of a value
	maxSentence   = 1000 // the length of a note or an error message
)

// fileLimits are chosen so that all concurrent imports together need at most 512 MiB.
var fileLimits = sheet.Limits{
	InMemory:  true,
	FileBytes: MaxFileBytes, Rows: 50_000, RowBytes: 64 << 10, Columns: 256, Cells: 2_000_000, TextBytes: 16 << 20,

	UnpackedBytes: 32 << 20, Parts: 2_000, Sheets: 50, Formats: 1_000, Elements: 100_000, Texts: 200_000,
}
