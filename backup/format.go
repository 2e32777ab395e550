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
	headBytes  = 16 << 10   // the limit for the header; enough for dems.MaxCities with the longest names
	pieceBytes = 256 << 10  // the most that is written at once
	lineBytes  = 64 << 10   // the limit for one record of a city log, and the size of the read buffer
)

// The versions of the format.
const (
	plainVersion = 2 // a state of level 1 with all records of its city logs
	partsVersion = 3 // any state, with as much of its history as there is
	laterVersion = 4 // like partsVersion, with Head.Later; only demsd recover writes it, and only if that is not empty
)

// ErrDamaged means that the data is not a complete and unchanged backup. If the error also wraps cluster.ErrNewer, the
// backup is instead too new for this binary.
var ErrDamaged = errors.New("damaged backup")

func damaged(format string, arguments ...any) error {
	return fmt.Errorf("%w: %s", ErrDamaged, fmt.Sprintf(format, arguments...))
}

// newerError says that a backup is too new for this binary. It also wraps ErrDamaged, because callers use that error to
// distinguish an unusable backup from a failure to read it.
type newerError struct{ error }

func (e newerError) Unwrap() []error { return []error{e.error, ErrDamaged} }

// Head is the header of a backup, which describes its contents.
type Head struct {
	ID     cluster.BackupID
	Cities dems.Cities
	Logs   []fsm.CityLog // in the order of the cities
	// Parts says that the history follows in parts, of which any may be missing. Level 2 needs that,
	// and version 0.1.0 cannot read it.
	Parts bool
	// Later lists the revocations and erasures that followed the state. It needs Parts. Version 0.12.0 rejects a backup
	// that has any as too new, instead of restoring it without them.
	Later fsm.CarryOver
}

// HeadOf returns the header of a backup of a snapshot.
func HeadOf(snapshot *fsm.Snapshot) Head {
	return Head{
		ID: snapshot.BackupID(), Cities: snapshot.Cities(), Logs: snapshot.Logs(),
		Parts: feature.Has(snapshot.Level(), feature.History),
	}
}

// Describes returns an error unless h matches the state that has id and logs.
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

// headFields is the codec of the header: the cities, the backup ID, and then the length and chain digest of
// each city's log.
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

// progress tracks the city log records that have been read or written, and checks them against the header.
type progress struct {
	logs []fsm.CityLog // the expected logs that are not complete yet
	done fsm.CityLog   // the number and chain digest of the records of logs[0] so far
}

// next returns the city to which the next record must belong. more is false once all logs are complete. It returns an
// error if a completed log has the wrong chain digest.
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

// add counts line, which includes its line feed, as the next record.
func (p *progress) add(line []byte) {
	p.done.Records++
	p.done.Chain = fsm.ChainRecord(p.done.Chain, line)
}
