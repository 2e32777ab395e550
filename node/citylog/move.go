package citylog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"dems"
	"dems/internal/stored/durable"
)

// errArchive ends the writing until an archiveRequest is carried out.
var errArchive = errors.New("the logs are to be archived")

type archiveRequest struct{ keep dems.Cities }

// Archive has the logs moved to Config.Archive, if they are not there, once the records before the
// call are written. From then on only those of some cities are served and repaired. It does not wait.
// It must be called by the goroutine that appends, and no record may follow.
func (l *Logs) Archive(keep dems.Cities) {
	_ = send(context.Background(), l, l.queue, message{archive: &archiveRequest{keep}}) // else the next Open does
}

// Moved reports whether the logs are in Config.Archive, so that their names in Config.Dir are free.
func (l *Logs) Moved() bool { return l.moved.Load() }

// dir returns the folder of the ordered records.
func (l *Logs) dir() string {
	if l.archived {
		return l.config.Archive
	}
	return l.config.Dir
}

// finishMove moves what a crash has left of a move, or all logs if the node has missed the moment.
// A log that is still to be moved has its index beside it. Other files of its name are rendered.
func (l *Logs) finishMove() error {
	var left []dems.City
	indexes, _ := fs.Glob(os.DirFS(l.config.Dir), "[A-Z][A-Z][A-Z].index") // the pattern is valid
	for _, name := range indexes {
		left = append(left, dems.City([]byte(name)))
	}

	l.archived = true
	return moveLogs(l.config.Dir, l.config.Archive, left)
}

// isArchived reports whether the logs are in the archive, and are those of some cities.
func (l *Logs) isArchived(cities dems.Cities) bool {
	isOther := func(log *log) bool { return !cities.Has(log.city) }
	return l.archived && len(l.all()) == len(cities) && !slices.ContainsFunc(l.all(), isOther)
}

// archive moves the closed logs, and opens those again that are kept.
func (l *Logs) archive(keep dems.Cities) error {
	var written []dems.City
	for _, log := range l.all() {
		written = append(written, log.city)

		// A cluster that was founded at level 2 has no use for these files.
		if log.writer.end.records == 0 && !keep.Has(log.city) {
			_, _ = os.Remove(log.path), os.Remove(log.writer.indexPath())
		}
	}
	if !l.archived {
		if err := moveLogs(l.config.Dir, l.config.Archive, written); err != nil {
			return err
		}
	}
	if err := durable.MakeFolder(l.config.Archive); err != nil { // it may have been deleted
		return err
	}
	l.archived = true

	var logs []*log
	defer l.logs.Store(&logs)
	for _, named := range keep {
		opened, err := openLog(l.config.Archive, named.City)
		if err != nil {
			return err
		}

		if before := l.find(named.City); before != nil {
			opened.gap.Store(before.gap.Load())
		}
		logs = append(logs, opened)
	}
	return durable.SyncFolder(l.config.Archive)
}

// moveLogs moves the files of some cities, each index after its log. It can be repeated after a crash.
func moveLogs(from, to string, cities []dems.City) error {
	if err := durable.MakeFolder(to); err != nil {
		return err
	}

	for _, city := range cities {
		for _, name := range []string{city.String() + ".log", city.String() + ".index"} {
			if err := moveFile(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
				return fmt.Errorf("move %s to %s: %w", name, to, err)
			}
		}
	}
	return nil
}

// moveFile moves a file durably, if it exists. The logs may be on a disk of their own.
func moveFile(from, to string) error {
	err := durable.Rename(from, to)
	if errors.Is(err, syscall.EXDEV) {
		err = copyFile(from, to)
		if err == nil {
			err = os.Remove(from)
		}
	}

	if err == nil {
		err = durable.SyncFolder(filepath.Dir(from))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// copyFile makes a durable copy of a file, whole or not at all.
func copyFile(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close() // only read

	target, err := os.OpenFile(to+".tmp", os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	if err := errors.Join(err, target.Sync(), target.Close()); err != nil {
		return errors.Join(err, os.Remove(target.Name()))
	}
	return durable.Rename(target.Name(), to)
}
