package logarchive

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"dems/cluster"
	"dems/internal/stored/backupjob"
	"dems/internal/stored/durable"
	"dems/internal/stored/logfile"
)

// unfinishedFile is the file that is being written. It is outside the hours' directories, so it is never copied.
const unfinishedFile = ".unfinished"

// lockDirectory creates dir if necessary, and locks it until the result is closed.
func lockDirectory(dir string) (*os.File, error) {
	if err := durable.MakeFolder(dir); err != nil {
		return nil, err
	}
	// Unlike a lock on the directory itself, this one lets snapshot rotate use the same directory, and proves that the
	// directory is writable.
	lock, err := os.OpenFile(filepath.Join(dir, ".lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("the log cannot be saved in %s: %w", dir, errors.Unwrap(err))
	}

	// Some network file systems have no locks. The backup matters more.
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, errors.Join(fmt.Errorf("another snapshot follow is already saving into %s", dir), lock.Close())
	}
	return lock, nil
}

// writeFile durably saves entries in the directory of hour.
func writeFile(dir, hour string, entries *logfile.Range) error {
	name, pieces := entries.Encode()
	unfinished := filepath.Join(dir, unfinishedFile)
	if err := durable.MakeSubfolder(filepath.Join(dir, hour)); err != nil {
		return err
	}
	if err := durable.Write(unfinished, 0o600, pieces...); err != nil {
		return err
	}
	return durable.Rename(unfinished, filepath.Join(dir, hour, name.String()))
}

// lastSaved returns the last entry of the newest intact file in dir, and the hour of that file. It considers only the
// files of the cluster id, unless that is zero. The results are zero if there is no such file.
func lastSaved(dir string, id cluster.ID, logger *slog.Logger) (last backupjob.Saved, hour string, err error) {
	hours, err := logfile.Hours(dir)
	if err != nil {
		return backupjob.Saved{}, "", err
	}

	// Hours in the future are left from a clock that has been corrected since, so they count as the oldest.
	future, _ := slices.BinarySearch(hours, logfile.HourOf(time.Now().Add(time.Hour)))
	for _, hour := range slices.Backward(slices.Concat(hours[future:], hours[:future])) {
		paths, err := inOrderOfWriting(filepath.Join(dir, hour), id)
		if err != nil {
			return backupjob.Saved{}, "", err
		}
		for _, path := range slices.Backward(paths) {
			entries, err := logfile.Read(path)
			if err == nil {
				return lastOf(entries), hour, nil
			}
			logger.Warn("a file cannot be used, so its entries are saved again if the nodes still have them", "error", err)
		}
	}
	return backupjob.Saved{}, "", nil
}

// inOrderOfWriting returns the paths of the files in an hour's directory. Their indexes don't show that order after a
// restore or a rollback. Unless id is zero, it omits the files of other clusters.
func inOrderOfWriting(dir string, id cluster.ID) (paths []string, err error) {
	names, err := logfile.Names(dir)
	written := make(map[string]time.Time)
	for _, name := range names {
		if !id.IsZero() && name.Cluster != id {
			continue
		}
		path := filepath.Join(dir, name.String())
		if info, err := os.Stat(path); err == nil {
			paths = append(paths, path)
			written[path] = info.ModTime()
		}
	}
	slices.SortStableFunc(paths, func(a, b string) int { return written[a].Compare(written[b]) })
	return paths, err
}

// filesSince returns the files of the cluster id in dir, from the hour first on. It ignores directories that can't be read.
func filesSince(dir, first string, id cluster.ID) (files []archived) {
	hours, _ := logfile.Hours(dir)
	for _, hour := range hours {
		if hour < first {
			continue
		}
		names, _ := logfile.Names(filepath.Join(dir, hour))
		for _, name := range names {
			if name.Cluster == id {
				files = append(files, archived{filepath.Join(dir, hour), name})
			}
		}
	}
	return files
}
