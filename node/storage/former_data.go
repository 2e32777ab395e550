package storage

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dems/internal/stored/durable"
)

// MovedAside returns the paths of the directories beside the data directory dir in which a restore or a join has kept
// the server's previous data. Only root may open them, so it goes by their names.
func MovedAside(dir string) (paths []string) {
	dir, _ = filepath.Abs(dir)
	originals := []string{dir}
	if target, err := filepath.EvalSymlinks(dir); err == nil {
		originals = append(originals, target)
	}
	// Data that gets a disk of its own moves from /var/lib/dems to /var/lib/dems/data.
	if filepath.Base(dir) == "data" {
		originals = append(originals, filepath.Dir(dir))
	}

	for _, original := range originals {
		entries, _ := os.ReadDir(filepath.Dir(original)) // an unreadable directory has nothing that could be listed
		for _, entry := range entries {
			suffix, isRelated := strings.CutPrefix(entry.Name(), filepath.Base(original))
			isAside := strings.HasPrefix(suffix, ".before-") || strings.HasPrefix(suffix, ".restore-")
			if isRelated && isAside && entry.IsDir() {
				paths = append(paths, filepath.Join(filepath.Dir(original), entry.Name()))
			}
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// LastUsed returns when a node last wrote to the log in the data directory dir. It is zero if there is no log.
func LastUsed(dir string) time.Time {
	log, err := os.Stat(filepath.Join(dir, logFile))
	if err != nil {
		return time.Time{}
	}
	return log.ModTime()
}

// Displaced returns the names of the subdirectories of dir that were ReplacedFolder until rolled-back data needed that
// name, and that RolledBack doesn't list. Only an operator deletes them.
func Displaced(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // if dir is unreadable, other code reports that
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), earlierPrefix) && !hasNote(filepath.Join(dir, entry.Name())) {
			names = append(names, entry.Name())
		}
	}
	return names
}

// ReplacedStateAt is like ReplacedAt, but reports false if the directory has neither a Raft log nor snapshots, or is among
// those of RolledBack.
func ReplacedStateAt(dir string) (at time.Time, found bool) {
	replaced := filepath.Join(dir, ReplacedFolder)
	hasState := exists(filepath.Join(replaced, logFile)) || exists(filepath.Join(replaced, snapshotFolder))
	if !hasState || hasNote(replaced) {
		return time.Time{}, false
	}
	return ReplacedAt(dir)
}

// DeleteReplacedState deletes the Raft log and the snapshots that ReplacedStateAt has found. The history stays, because
// it has no contacts, and may be the only copy. It returns ErrInUse while demsd recover is reading the directory.
func DeleteReplacedState(ctx context.Context, dir string) error {
	at, found := ReplacedStateAt(dir)
	if !found {
		return nil
	}

	replaced := filepath.Join(dir, ReplacedFolder)
	lock, err := Lock(ctx, replaced)
	if err != nil {
		return err
	}
	defer lock.Close() // only read

	return errors.Join(
		os.RemoveAll(filepath.Join(replaced, logFile)), os.RemoveAll(filepath.Join(replaced, snapshotFolder)),
		os.Chtimes(replaced, time.Time{}, at), // that is the time of the replacement
		durable.SyncFolder(replaced),
	)
}
