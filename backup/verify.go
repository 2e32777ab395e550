package backup

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/feature"
)

// Contents describes a backup that was checked.
type Contents struct {
	Head     Head
	Bytes    int64
	Level    cluster.Level
	History  cluster.History // of the state
	Coverage Coverage
	// Newer says that the format or the state is newer than this binary; only InspectAny accepts that. History and
	// Coverage are zero then. If the format is newer, Level is zero too, and Head has at most the ID and the cities.
	Newer bool

	Events, Bookings int       // in the state; zero if it is newer
	Clock            time.Time // of the latest operation in the state; zero if it is newer
}

// Verify checks all of a backup, and that a cluster can be restored from it. It returns the header
// and the size in bytes. It takes as much memory as the state.
func Verify(from io.Reader) (Head, int64, error) {
	contents, err := Inspect(from)
	return contents.Head, contents.Bytes, err
}

// Inspect is like Verify, but also describes the history. It reads one segment at a time.
func Inspect(from io.Reader) (Contents, error) { return newReader(from).inspect(buildState) }

// checkedState is a state whose records were found to match its digest.
type checkedState interface {
	State
	BackupID() cluster.BackupID
	Cities() dems.Cities
	Counts() (events, bookings int)
	Clock() uint64
}

// stateCheck reads and checks a snapshot. buildState also checks the invariants, and outlineState needs less memory.
type stateCheck func(io.Reader, dems.Cities) (checkedState, error)

func buildState(from io.Reader, cities dems.Cities) (checkedState, error) {
	return fsm.Restore(from, cities)
}

func outlineState(from io.Reader, cities dems.Cities) (checkedState, error) {
	return fsm.ReadOutline(from, cities)
}

func (r *Reader) inspect(check stateCheck) (Contents, error) {
	if err := r.readHead(); err != nil {
		return Contents{}, err
	}
	machine, err := r.checkState(check)
	if err != nil {
		return Contents{}, err
	}

	contents := Contents{Head: r.head, Level: machine.Level(), History: HistoryOf(machine)}
	contents.Events, contents.Bookings = machine.Counts()
	contents.Clock = time.UnixMilli(int64(machine.Clock())).UTC()
	contents.Coverage, err = r.History(&contents.History, func(*Part) error { return nil })
	if err != nil {
		return Contents{}, err
	}

	contents.Bytes = r.sourceSize()
	return contents, nil
}

// checkState reads the state and compares it with the header.
func (r *Reader) checkState(check stateCheck) (checkedState, error) {
	state := bufio.NewReader(r.State())
	start, _ := state.Peek(fsm.SnapshotHeadBytes) // r.err has the error
	level := fsm.LevelOfSnapshot(start)

	machine, err := check(state, r.head.Cities)
	switch {
	case r.err != nil:
		return nil, r.err // the more precise error
	case errors.Is(err, cluster.ErrNewer):
		r.level = level
		// Only the checksum tells a newer state from one whose version is damaged.
		return nil, cmp.Or(r.skipRest(), error(newerError{fmt.Errorf("the state in the backup: %w", cluster.ErrNewer)}))
	case errors.Is(err, fsm.ErrSnapshot):
		return nil, damaged("its state: %v", err)
	case err != nil:
		return nil, err
	case machine.Cities().String() != r.head.Cities.String(): // from level 2 on, a snapshot brings its own cities
		return nil, damaged("its header and its state disagree about the cities")
	case feature.Has(machine.Level(), feature.History) && !r.head.Parts:
		return nil, damaged("its state is of level %d, and its format of level 1", machine.Level())
	}
	return machine, r.head.Describes(machine.BackupID(), machine.Logs())
}
