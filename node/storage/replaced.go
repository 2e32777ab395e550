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
	// ReplacedFolder is the subdirectory that holds the data of a removed incarnation. It has the layout of a data
	// directory, and its modification time is the time of the removal.
	ReplacedFolder = "replaced"
	// ReplacedLifetime is how long that data is kept. It gives an operator time to notice that the removal was a
	// mistake.
	ReplacedLifetime = 24 * time.Hour
	// partialFolder is the name that ReplacedFolder has while it is being filled or deleted. setAside also moves files
	// there. It never holds the only copy of anything that must be kept, so it can always be deleted.
	partialFolder = ReplacedFolder + ".tmp"
)

// ReplacedAt returns when data was moved to the ReplacedFolder of dir, and reports whether that subdirectory exists.
func ReplacedAt(dir string) (at time.Time, found bool) {
	info, err := os.Stat(filepath.Join(dir, ReplacedFolder))
	if err != nil {
		return time.Time{}, false
	}
	return info.ModTime(), true
}

// DeleteReplaced deletes the ReplacedFolder of dir, if there is one. It returns ErrInUse while demsd recover is reading
// it. The caller must hold the lock of dir.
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

// setAside moves the content of dir's subdirectory name to partialFolder, where DeleteRemains deletes it later.
// Deleting years of history right away would delay the start of the next incarnation. Files that cannot be moved,
// because they are on another disk or the disk is full, stay for the caller to delete.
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

// DeleteRemains deletes the files that Empty has set aside, and anything that an interrupted Empty or DeleteReplaced
// has left behind. The caller must hold the lock of dir.
func DeleteRemains(dir string) error { return os.RemoveAll(filepath.Join(dir, partialFolder)) }

// keepReplaced is the first half of moving an incarnation's data to ReplacedFolder: it creates hard links to the files
// there. The second half, deleteAll, removes the originals. If the files were renamed one by one, a crash could split
// the data between two directories. This way, one of the two is always complete.
func keepReplaced(ctx context.Context, config *Config) error {
	dir := config.Dir
	replaced, partial := filepath.Join(dir, ReplacedFolder), filepath.Join(dir, partialFolder)
	if !exists(filepath.Join(dir, markerFile)) {
		return nil // checkOwner has made sure that such a directory has no data to keep
	}

	// The note says that the data has committed entries that the cluster has lost. Such data is always kept.
	if note, found := ownNote(dir); found {
		return keepRolledBack(config, note)
	}

	overwrite := mayOverwrite(ctx, dir)
	if err := ctx.Err(); err != nil {
		return err // mayOverwrite may have been interrupted, so its result is unreliable
	}
	if !overwrite {
		config.Logger.Warn("deleting the node's current data without keeping a copy, because the data from an earlier "+
			"replacement is still kept",
			"path", replaced)
		return durable.SyncFolder(dir) // an interrupted call may have renamed partialFolder without syncing dir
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
	if !HoldsOperations(ctx, replaced) { // for example, the node was started with an empty directory
		config.Logger.Info("the node's data directory held no operations, so there is nothing to recover from it")
		return nil
	}
	config.Logger.Info("keeping the node's previous data for a day; demsd recover can create a backup from it",
		"path", replaced)
	return nil
}

// mayOverwrite reports whether the current data in dir may take the place of what is in its ReplacedFolder.
func mayOverwrite(ctx context.Context, dir string) bool {
	if hasNote(filepath.Join(dir, ReplacedFolder)) { // it has committed entries that the cluster has lost
		return false
	}

	at, found := ReplacedAt(dir)
	if !found || !HoldsOperations(ctx, filepath.Join(dir, ReplacedFolder)) {
		return true
	}

	// The earlier data is worth keeping. It gives way only once it has expired, and only to data that is complete and
	// worth keeping too. deleteAll deletes raft.db first, so without that file, the rest is the remains of an
	// interrupted Empty.
	isWhole := exists(filepath.Join(dir, logFile))
	return time.Since(at) >= ReplacedLifetime && isWhole && HoldsOperations(ctx, dir)
}

// HoldsOperations reports whether dir may hold an operation of a client. It returns true if in doubt, for example if
// the directory cannot be read. No node may have dir open.
func HoldsOperations(ctx context.Context, dir string) bool {
	if snapshots, _, _ := election.ListSnapshots(dir); len(snapshots) > 0 { // an error recurs in check below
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

// linkData creates a directory at the path to, fills it with hard links to the data of the incarnation in dir, and
// syncs it. more lists additional files to link.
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

	// The age of the directory is later measured with this machine's clock. On a network file system, the modification
	// time would otherwise come from the file server's clock.
	if err := os.Chtimes(to, time.Time{}, time.Now()); err != nil {
		return err
	}
	return durable.SyncFolder(to)
}

// linkTree copies a file or a directory tree, using hard links for the files. It follows symbolic links, and does
// nothing if from does not exist.
func linkTree(from, to string) error {
	info, err := os.Stat(from)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode().IsRegular():
		return linkFile(from, to)
	case !info.IsDir() || info.Name() == "lost+found": // only root may read the lost+found of a mounted disk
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

// linkFile is like os.Link, but follows symbolic links. It copies the file instead if the two are on different disks,
// or if the file system has no hard links.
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
