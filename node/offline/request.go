package offline

import (
	"errors"
	"time"
)

// ErrNoZone means that a Cut needs a time zone, and that the state doesn't provide one.
var ErrNoZone = errors.New("the cities have no common time zone")

// ErrAmbiguous means that the time of a Cut matches several points in the log.
var ErrAmbiguous = errors.New("the time of --before is ambiguous")

// Request says what to recover. It has either DataDir, or Backups and Log.
type Request struct {
	DataDir      string
	Backups, Log string // directories
	History      string // chooses one of several histories in them
	Before       Cut
	FindSpans    bool // replay the whole log archive, for Details.Spans
	KeepsSending bool // with DataDir: the backup replaces its cluster immediately, so restoring it does not pause email
	ForgetsLater bool // the backup doesn't list the revocations and erasures that follow its state
}

// Cut says which entries to leave out. The zero Cut leaves out none.
type Cut struct {
	Index uint64 // of the first entry to leave out; 0 if Time decides
	// Time returns the moment from which entries are left out, in zone unless it has an offset of its own. It is nil if
	// Index decides.
	Time func(zone *time.Location) time.Time
}

// NeedsZone reports whether the moment of c depends on a time zone.
func (c Cut) NeedsZone() bool {
	const hour = 60 * 60
	return c.Time != nil && !c.Time(time.UTC).Equal(c.Time(time.FixedZone("", hour)))
}

// Details adds to the description of a recovered backup.
type Details struct {
	Moment time.Time // the result of Cut.Time, in the zone that was used; zero if there is none

	// The other fields are set only for a log archive. They may be set even if the recovery fails.

	History   string    // the name of the history that was chosen, if there are several
	Others    []string  // describes the other ones, unless Findings does
	Base      string    // the path of the backup with which the replay began
	LastEntry time.Time // when the last entry of the recovered state was appended
	Spans     []Span
	Findings  []string // for the operator: files that are missing, damaged or unusable
}

// Span is a period in which every moment can be recovered.
type Span struct {
	First, Last uint64 // indexes
	From, Until time.Time
}
