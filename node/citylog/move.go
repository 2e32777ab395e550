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

// errArchive is how handle interrupts runInDir, so that Run can carry out an archiveRequest.
var errArchive = errors.New("the logs are to be archived")

type archiveRequest struct{ keep dems.Cities }

// Archive is called when the cluster leaves feature level 1. It requests that the logs be moved to Config.Archive,
// after the records that were appended so far are written. From then on, only the logs of the cities in keep are served
// and repaired. If the logs are already there, only the set of cities changes.
//
// Archive doesn't wait for the move. It must be called by the goroutine that calls Append, and no record may follow.
func (l *Logs) Archive(keep dems.Cities) {
	// If Run has returned, the next Open moves the logs.
	_ = send(context.Background(), l, l.queue, message{archive: &archiveRequest{keep}})
}

// Moved reports whether the logs are in Config.Archive, so that their file names in Config.Dir can be reused.
func (l *Logs) Moved() bool { return l.moved.Load() }

// dir returns the directory that holds the logs now. The logs of reads always stay in Config.Dir.
func (l *Logs) dir() string {
	if l.archived {
		return l.config.Archive
	}
	return l.config.Dir
}

// finishMove moves the level-1 logs that are still in Config.Dir, because a crash has interrupted the move or the node
// stopped before it. It recognises them by their index files. A log without an index has the same name, but was
// generated from the history after the move, and must stay.
func (l *Logs) finishMove() error {
	var left []dems.City
	indexes, _ := fs.Glob(os.DirFS(l.config.Dir), "[A-Z][A-Z][A-Z].index") // the pattern is valid
	for _, name := range indexes {
		left = append(left, dems.City([]byte(name)))
	}

	l.archived = true
	return moveLogs(l.config.Dir, l.config.Archive, left)
}

// isArchived reports whether the logs are already in the archive, and are exactly those of cities.
func (l *Logs) isArchived(cities dems.Cities) bool {
	isOther := func(log *log) bool { return !cities.Has(log.city) }
	return l.archived && len(l.all()) == len(cities) && !slices.ContainsFunc(l.all(), isOther)
}

// archive moves the logs, which must be closed, to Config.Archive, and reopens those of the cities in keep.
func (l *Logs) archive(keep dems.Cities) error {
	var written []dems.City
	for _, log := range l.all() {
		written = append(written, log.city)

		// A cluster that was bootstrapped at level 2 or higher has only empty files here, which aren't worth archiving.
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

// moveLogs moves the logs and indexes of cities from one directory to another. Each index moves after its log, so that
// finishMove finds an interrupted move, and can safely repeat it.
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

// moveFile moves a file durably, if it exists. It copies the file if the two paths are on different file systems.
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

// copyFile copies a file atomically and durably.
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
