package backup

import (
	"errors"
	"fmt"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/feature"
)

const (
	magic      = "DEMSBACK" // a byte with the version follows
	headBytes  = 16 << 10   // more than MaxCities of the longest names need
	pieceBytes = 256 << 10  // the most that is written at once
	lineBytes  = 64 << 10   // a record of a city log is shorter
)

// The versions of the format.
const (
	plainVersion = 2 // a state of level 1 with all records of its city logs
	partsVersion = 3 // any state, with as much of its history as there is
)

// ErrDamaged means that the data is not a whole backup as it was written, unless the error
// also wraps cluster.ErrNewer.
var ErrDamaged = errors.New("damaged backup")

func damaged(format string, arguments ...any) error {
	return fmt.Errorf("%w: %s", ErrDamaged, fmt.Sprintf(format, arguments...))
}

// newerError says that a backup is too new for this program. It wraps ErrDamaged, too, by which
// callers tell a backup that they cannot use from a source that has failed.
type newerError struct{ error }

func (e newerError) Unwrap() []error { return []error{e.error, ErrDamaged} }

// Head describes the content of a backup.
type Head struct {
	ID     cluster.BackupID
	Cities dems.Cities
	Logs   []fsm.CityLog // in the order of the cities
	// Parts says that the history follows in parts, of which any may be missing. Level 2 needs that,
	// and version 0.1.0 cannot read it.
	Parts bool
}

// HeadOf returns the head of a backup of a snapshot.
func HeadOf(snapshot *fsm.Snapshot) Head {
	return Head{
		ID: snapshot.BackupID(), Cities: snapshot.Cities(), Logs: snapshot.Logs(),
		Parts: feature.Has(snapshot.Level(), feature.History),
	}
}

// Describes returns an error unless the head is that of a backup of this state.
func (h *Head) Describes(id cluster.BackupID, logs []fsm.CityLog) error {
	if h.ID != id {
		return damaged("its header identifies it as %s, but it holds %s", h.ID, id)
	}
	for i := range logs {
		if i >= len(h.Logs) || logs[i] != h.Logs[i] {
			return damaged("its header and its state disagree about the log of %s", logs[i].City)
		}
	}
	return nil
}

// headFields are the cities, then for each city the length of its log and the chain digest.
func headFields(c *cluster.Codec, h *Head) {
	text := h.Cities.String()
	cluster.Text(c, &text, headBytes)
	cluster.BackupIDFields(c, &h.ID)
	if c.Reading() {
		var err error
		h.Cities, err = dems.ParseCities(text)
		c.Check(err == nil && h.Cities.String() == text && h.ID.Index != 0, "it specifies no cities or no index")
		h.Logs = make([]fsm.CityLog, len(h.Cities))
	}
	for i := range h.Logs {
		if c.Reading() {
			h.Logs[i].City = h.Cities[i].City
		}
		c.Uint(&h.Logs[i].Records)
		c.Fixed(h.Logs[i].Chain[:])
	}
}

// isRecord reports whether a line, which is not empty, can be a record of a city log.
func isRecord(line []byte) bool { return len(line) <= lineBytes && line[len(line)-1] == '\n' }

// progress is how far the records of the city logs have come. It checks them against the head.
type progress struct {
	logs []fsm.CityLog // those that are not complete
	done fsm.CityLog   // of the first of them
}

// next returns the city of the next record. It checks the logs that are complete; false: all are.
func (p *progress) next() (city dems.City, more bool, err error) {
	for len(p.logs) > 0 && p.done.Records == p.logs[0].Records {
		if p.done.Chain != p.logs[0].Chain {
			return city, false, fmt.Errorf("the log of %s has the chain digest %s, not %s", p.logs[0].City,
				p.done.Chain, p.logs[0].Chain)
		}
		p.logs, p.done = p.logs[1:], fsm.CityLog{}
	}
	if len(p.logs) == 0 {
		return city, false, nil
	}
	return p.logs[0].City, true, nil
}

// add takes the next record: a line with its line feed.
func (p *progress) add(line []byte) {
	p.done.Records++
	p.done.Chain = fsm.ChainRecord(p.done.Chain, line)
}
