package offline

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/stored/backupjob"
	"dems/internal/stored/logfile"
	"dems/node/internal/timeline"
)

// findBackups describes the backups in dir that a log can continue, and notes all other files.
func (a *archive) findBackups(ctx context.Context, dir string) (backups []timeline.Backup, err error) {
	paths, err := timeline.Files(ctx, dir)
	if err != nil {
		return nil, err
	}

	for _, path := range paths {
		if strings.HasSuffix(path, logfile.Extension) {
			continue
		}
		switch found, err := identify(ctx, path); {
		case isFatal(ctx, err):
			return nil, err
		case err != nil:
			a.note("%v", err)
		case found.Cluster.IsZero():
			a.note("%s is of a cluster without an ID, as at feature level 1, so no log continues it", path)
		default:
			backups = append(backups, found)
		}
	}

	if len(backups) == 0 {
		return nil, fmt.Errorf("%s contains no usable backup, and the log is useful only with one", dir)
	}
	return backups, nil
}

// identify describes the backup at path. If its name doesn't say of which cluster it is, it has to load the state.
func identify(ctx context.Context, path string) (timeline.Backup, error) {
	found := timeline.Backup{Path: path}
	err := readBackup(ctx, path, func(r *backup.Reader) error {
		found.ID = r.Head().ID
		state := bufio.NewReader(r.State())
		start, _ := state.Peek(fsm.SnapshotHeadBytes) // loadBase reports any damage
		found.IsAmended = !r.Head().Later.IsEmpty() || !fsm.SkipsNumbersItself(fsm.LevelOfSnapshot(start))
		if at, id, ok := backupjob.ParseFileName(filepath.Base(path)); ok && found.Cluster.UnmarshalText([]byte(id)) == nil {
			found.At = at
			return nil
		}

		machine, err := restoreState(state, r.Head())
		if err == nil {
			found.Cluster = machine.Topology().Cluster
			found.At = clockOf(machine)
		}
		return err
	})
	return found, err
}

// readBackup calls read with the backup at path. Its errors include the path.
func readBackup(ctx context.Context, path string, read func(*backup.Reader) error) error {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // opening a pipe would block
		return fmt.Errorf("%s is not a regular file", path)
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close() // only read

	r, err := backup.NewReader(&interruptible{ctx, file})
	if err == nil {
		err = read(r)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

func readState(r *backup.Reader) (*fsm.Machine, error) {
	return restoreState(bufio.NewReader(r.State()), r.Head())
}

func restoreState(state *bufio.Reader, head backup.Head) (*fsm.Machine, error) {
	machine, err := fsm.Restore(state, head.Cities)
	if err != nil {
		return nil, err
	}
	return machine, head.Describes(machine.BackupID(), machine.Logs())
}

// clockOf returns the time of the latest operation in the state.
func clockOf(machine *fsm.Machine) time.Time { return time.UnixMilli(int64(machine.Clock())).UTC() }

// baseBackup is a verified backup with which a replay begins. Its history can be larger than the memory, so that is
// read again when the new backup is written.
type baseBackup struct {
	timeline.Backup
	clock    time.Time
	later    fsm.CarryOver
	history  cluster.History
	lostLogs []dems.City
	voids    map[dems.City]int // how often the backup takes back a city's level-1 records
}

// loadBase verifies the whole of a backup, and returns its state.
func loadBase(ctx context.Context, of timeline.Backup) (base *baseBackup, machine *fsm.Machine, err error) {
	base = &baseBackup{Backup: of, voids: make(map[dems.City]int)}
	err = readBackup(ctx, of.Path, func(r *backup.Reader) (err error) {
		if machine, err = readState(r); err != nil {
			return err
		}
		if actual := machine.Topology().Cluster; actual != of.Cluster {
			return fmt.Errorf("it is of the cluster %s, although its name says otherwise", actual)
		}

		base.clock = clockOf(machine)
		base.later = r.Head().Later
		base.history = backup.HistoryOf(machine)
		coverage, err := r.History(&base.history, func(part *backup.Part) error {
			if part.Void {
				base.voids[part.City]++
			}
			return nil
		})
		base.lostLogs = coverage.LostLogs
		return err
	})
	return base, machine, err
}

// copyHistory writes kept, the history of a later state, to w. sealed has the segments that were sealed since b.
func (b *baseBackup) copyHistory(ctx context.Context, w *backup.Writer, kept cluster.History,
	sealed map[uint64][]byte) error {
	for _, log := range backup.Level1Logs(&kept) {
		if slices.Contains(b.lostLogs, log.City) {
			continue
		}
		if err := w.Level1(log, b.records(ctx, log.City)); err != nil {
			return err
		}
	}

	err := b.readParts(ctx, func(part *backup.Part) error {
		if _, isKept := kept.Segment(part.Segment.Number); part.Packed == nil || !isKept {
			return nil
		}
		return w.Segment(part.Segment.Number, part.Packed)
	})
	for _, segment := range kept.Sealed {
		if packed := sealed[segment.Number]; packed != nil && err == nil {
			err = w.Segment(segment.Number, packed)
		}
	}
	return err
}

// records yields the level-1 records of city.
func (b *baseBackup) records(ctx context.Context, city dems.City) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		voidsLeft := b.voids[city]
		err := b.readParts(ctx, func(part *backup.Part) error {
			switch {
			case part.City != city:
			case part.Void:
				voidsLeft--
			case voidsLeft == 0 && !yield(part.Lines, nil):
				return errEnough
			}
			return nil
		})
		if err != nil && !errors.Is(err, errEnough) {
			yield(nil, err)
		}
	}
}

func (b *baseBackup) readParts(ctx context.Context, take func(*backup.Part) error) error {
	return readBackup(ctx, b.Path, func(r *backup.Reader) error {
		_, err := r.History(&b.history, take)
		return err
	})
}
