package imports

import (
	"time"

	"dems/internal/importing/sheet"
)

const (
	// MaxFileBytes is the size of the largest file.
	MaxFileBytes = 8 << 20

	// UploadTimeout is how long a file may take to arrive, and StallTimeout how long nothing of it may.
	UploadTimeout, StallTimeout = 30 * time.Second, 5 * time.Second
	// planTimeout is how long a file may take to be read and compared, and sendTimeout how long its changes may take.
	planTimeout, sendTimeout = 30 * time.Second, 30 * time.Second

	// maxMappings is how many columns a request may give a meaning. Each is looked for in every heading.
	maxMappings = 100
	// maxEvents bounds the cluster's events that are kept for a comparison, and maxEventsOfDay those that each row
	// is compared with.
	maxEvents, maxEventsOfDay = 50_000, 2_000
	// maxKeptBytes bounds the texts of those events, and the seats that are compared. It is twice the text of a file.
	maxKeptBytes = 32 << 20
	// commandsAtOnce is how many commands are handed to the cluster together. It is the size of a batch.
	commandsAtOnce = 512
)

// These bound a report.
const (
	maxListed     = 100 // changes that update an event, and other changes
	maxExamples   = 10  // rows of one cause
	maxNotes      = 50
	maxCharacters = 200 // of a value
	maxSentence   = 1000
)

// fileLimits keep the imports that run at once within 512 MiB.
var fileLimits = sheet.Limits{
	InMemory:  true,
	FileBytes: MaxFileBytes, Rows: 50_000, RowBytes: 64 << 10, Columns: 256, Cells: 2_000_000, TextBytes: 16 << 20,

	UnpackedBytes: 32 << 20, Parts: 2_000, Sheets: 50, Formats: 1_000, Elements: 100_000, Texts: 200_000,
}
