package storage

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"dems/cluster"
	"dems/internal/stored/durable"
	"dems/node/election"
	"dems/node/internal/bugs"

	"github.com/hashicorp/raft"
)

const (
	// ReplacedFolder is the folder of a data folder that holds the data of a removed incarnation. It
	// is a data folder itself. Its modification time is the time of the removal.
	ReplacedFolder = "replaced"
	// ReplacedLifetime is how long that data is kept: time for an operator to notice that the
	// removal was a mistake.
	ReplacedLifetime = 24 * time.Hour
	// partialFolder is the name of ReplacedFolder while it is filled or deleted. It also takes the files
	// of setAside. It never holds the only copy of anything that is to be kept.
	partialFolder = ReplacedFolder + ".tmp"
)

// ReplacedAt returns when the data in the ReplacedFolder of a data folder was put there, and reports
// whether there is such a folder.
func ReplacedAt(dir string) (at time.Time, found bool) {
	info, err := os.Stat(filepath.Join(dir, ReplacedFolder))
	if err != nil {
		return time.Time{}, false
	}
	return info.ModTime(), true
}

// DeleteReplaced deletes the ReplacedFolder of a data folder, if there is one. It returns ErrInUse
// while a recovery reads it. The caller holds the lock of the data folder.
func DeleteReplaced(ctx context.Context, dir string) error {
	replaced, partial := filepath.Join(dir, ReplacedFolder), filepath.Join(dir, partialFolder)
	if err := DeleteRemains(dir); err != nil {
		return err
	}

	lock, err := Lock(ctx, replaced)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer lock.Close() // only read

	if err := durable.Rename(replaced, partial); err != nil {
		return err
	}
	return os.RemoveAll(partial)
}

// setAside moves the content of one of a data folder's folders to partialFolder, for DeleteRemains.
// Deleting years of history would hold up the next incarnation. What cannot be moved, because it is on
// another disk or this one is full, stays for the caller to delete.
func setAside(dir, name string) {
	from, to := filepath.Join(dir, name), filepath.Join(dir, partialFolder, name)
	entries, _ := os.ReadDir(from)
	if len(entries) == 0 || os.MkdirAll(to, 0o700) != nil {
		return
	}

	for _, entry := range entries {
		if os.Rename(filepath.Join(from, entry.Name()), filepath.Join(to, entry.Name())) != nil {
			return
		}
	}
}

// DeleteRemains deletes what Empty has set aside, and what a crash has left of it or of DeleteReplaced.
// The caller holds the lock of the data folder.
func DeleteRemains(dir string) error { return os.RemoveAll(filepath.Join(dir, partialFolder)) }

// keepReplaced is the first half of moving an incarnation's data to ReplacedFolder: it gives the files
// second names there. The second half, deleteAll, removes their first names. Renaming them one by one
// would let a crash split the data between two folders; this way one of them is always whole.
func keepReplaced(ctx context.Context, config *Config) error {
	dir := config.Dir
	replaced, partial := filepath.Join(dir, ReplacedFolder), filepath.Join(dir, partialFolder)
	if !exists(filepath.Join(dir, markerFile)) {
		return nil // whose has checked that the folder has no past
	}

	if note, found := ownNote(dir); found {
		return keepRolledBack(config, note)
	}

	overwrite := mayOverwrite(ctx, dir)
	if err := ctx.Err(); err != nil {
		return err // the folders may not have been read to their ends
	}
	if !overwrite {
		config.Logger.Warn("deleting the node's current data without keeping a copy, because the data from an earlier "+
			"replacement is still kept",
			"path", replaced)
		return durable.SyncFolder(dir) // an interrupted call may have renamed the folder without a sync
	}

	if err := DeleteReplaced(ctx, dir); err != nil {
		return err
	}
	if err := linkData(dir, partial); err != nil {
		return errors.Join(err, os.RemoveAll(partial))
	}
	if err := durable.Rename(partial, replaced); err != nil {
		return err
	}
	config.Logger.Info("keeping the node's previous data for a day; demsd recover can create a backup from it",
		"path", replaced)
	return nil
}

// mayOverwrite reports whether the data of a folder may take the place of its ReplacedFolder.
func mayOverwrite(ctx context.Context, dir string) bool {
	if hasNote(filepath.Join(dir, ReplacedFolder)) {
		return false
	}

	at, found := ReplacedAt(dir)
	if !found || !HoldsOperations(ctx, filepath.Join(dir, ReplacedFolder)) {
		return true
	}

	isWhole := exists(filepath.Join(dir, logFile)) // deleteAll begins with this file
	return time.Since(at) >= ReplacedLifetime && isWhole && HoldsOperations(ctx, dir)
}

// HoldsOperations reports whether a data folder that no node has open may hold an operation of a
// client. A folder that cannot be read may.
func HoldsOperations(ctx context.Context, dir string) bool {
	if snapshots, _, _ := election.ListSnapshots(dir); len(snapshots) > 0 { // check reports its error
		return true
	}

	folder := &Stopped{dir: dir}
	if err := folder.check(ctx); err != nil {
		return !errors.Is(err, ErrNoData)
	}

	found := false
	err := folder.ReadEntries(ctx, func(entry *raft.Log) error {
		if found || entry.Type != raft.LogCommand {
			return nil
		}
		decoded, err := cluster.DecodeEntry(entry.Data)
		found = err == nil && len(decoded.Batch.Commands) > 0
		return err
	})
	return found || err != nil || folder.loss != nil
}

// linkData makes a durable folder with the files of a data folder's incarnation, and some more.
func linkData(dir, to string, more ...string) error {
	if err := os.Mkdir(to, 0o700); err != nil {
		return err
	}
	names := []string{markerFile, topologyFile, logFile, bugs.RecordFile, snapshotFolder, HistoryFolder, CityLogFolder}
	for _, name := range append(more, names...) {
		if err := linkTree(filepath.Join(dir, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}

	// The age is judged by this process's clock, and a file server has another.
	if err := os.Chtimes(to, time.Time{}, time.Now()); err != nil {
		return err
	}
	return durable.SyncFolder(to)
}

// linkTree gives a file, or all files of a folder, a second name. It follows symbolic links and skips
// what does not exist.
func linkTree(from, to string) error {
	info, err := os.Stat(from)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode().IsRegular():
		return linkFile(from, to)
	case !info.IsDir() || info.Name() == "lost+found": // of a mounted disk, and only root may read it
		return nil
	}

	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	if err := os.Mkdir(to, 0o700); err != nil {
		return err
	}
	for _, entry := range entries {
		if err := linkTree(filepath.Join(from, entry.Name()), filepath.Join(to, entry.Name())); err != nil {
			return err
		}
	}
	return durable.SyncFolder(to)
}

// linkFile makes a hard link. It copies the file if it is on another disk, or the file system has no
// hard links.
func linkFile(from, to string) error {
	from, err := filepath.EvalSymlinks(from)
	if err != nil {
		return err
	}
	if err := os.Link(from, to); err == nil {
		return nil
	}

	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close() // only read

	target, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Sync(), target.Close())
}
