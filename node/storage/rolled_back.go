package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"dems/internal/stored/durable"
	"dems/node/internal/rollback"
	"dems/node/internal/seal"
)

// earlierPrefix, followed by a number, is the name of a directory that was ReplacedFolder in an earlier replacement. If
// the node's current data has committed entries that the cluster has lost, keepRolledBack saves that data as
// ReplacedFolder, and first renames the existing one. Only an operator deletes the renamed directory.
const earlierPrefix = ReplacedFolder + "-"

// RolledBack returns the names of the subdirectories of dir that hold committed entries which the cluster has lost,
// because a majority of its nodes was rolled back. ReplacedFolder comes first. The node never deletes or overwrites
// these directories.
func RolledBack(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // if dir is unreadable, other code reports that
	for _, entry := range entries {
		name := entry.Name()
		isFormer := name == ReplacedFolder || strings.HasPrefix(name, earlierPrefix)
		if isFormer && hasNote(filepath.Join(dir, name)) {
			names = append(names, name)
		}
	}
	return names
}

// hasNote reports whether dir has a rollback.Note, which says that other nodes contradict its committed entries.
func hasNote(dir string) bool { return exists(filepath.Join(dir, rollback.NoteFile)) }

// ownNote returns the rollback.Note in dir, and reports whether there is one that concerns the current incarnation.
func ownNote(dir string) (rollback.Note, bool) {
	note, found := rollback.ReadNote(dir)
	if !found {
		return note, false
	}

	marker, _, _ := readMarker(dir) // checkOwner has already reported any error
	return note, note.IsOf(marker.Incarnation)
}

// keepRolledBack is like keepReplaced, for data that has a rollback.Note. It never discards anything: if ReplacedFolder
// already exists, it is renamed.
func keepRolledBack(config *Config, note rollback.Note) error {
	dir := config.Dir
	replaced, partial := filepath.Join(dir, ReplacedFolder), filepath.Join(dir, partialFolder)

	// If raft.db is gone, or ReplacedFolder has the same note, an interrupted call has already saved the data.
	if !exists(filepath.Join(dir, logFile)) || haveSameContent(dir, replaced, rollback.NoteFile) {
		return durable.SyncFolder(dir)
	}

	if exists(replaced) {
		earlier := freeEarlierName(dir)
		if err := durable.Rename(replaced, earlier); err != nil {
			return err
		}
		config.Logger.Warn("the data from an earlier replacement was moved aside, and is kept until you delete it", "path", earlier)
	}

	if err := DeleteRemains(dir); err != nil {
		return err
	}
	if err := linkData(dir, partial, rollback.NoteFile); err != nil {
		return errors.Join(err, os.RemoveAll(partial))
	}
	if err := durable.Rename(partial, replaced); err != nil {
		return err
	}
	config.Logger.Warn("the node's previous data has committed entries that the cluster has lost, and is kept until "+
		"it is moved away; demsd recover reads it", "path", replaced, "committed", note.Committed)
	return nil
}

// haveSameContent reports whether the small file name exists in both directories, with the same content.
func haveSameContent(one, other, name string) bool {
	first, _ := readFile(one, name)
	second, _ := readFile(other, name)
	return first != nil && second != nil && string(first) == string(second)
}

func freeEarlierName(dir string) string {
	for number := 1; ; number++ {
		if path := filepath.Join(dir, fmt.Sprint(earlierPrefix, number)); !exists(path) {
			return path
		}
	}
}

// forgetLostHistory deletes the files that describe the removed incarnation's committed entries, so that the next
// incarnation doesn't mistake them for its own.
func forgetLostHistory(dir string) error {
	note, isNoted := ownNote(dir)
	// topology.json may come from entries that the cluster has lost. The next incarnation still needs its addresses,
	// so the file stays. But a node adopts only a topology with a higher index than its own, and the cluster's index
	// may now be lower. So lower the stored index to note.Differs, which the cluster's log has already reached. The
	// entry that makes the next incarnation a voter comes later in that log. Like every configuration change, it gives
	// the cluster's topology its own index, so that topology then replaces the stored one.
	if topology, err := StoredTopology(dir); isNoted && err == nil && topology.Index > note.Differs {
		topology.Index = note.Differs
		if err := replaceFile(dir, topologyFile, seal.Add(encodeJSON(&topology))); err != nil {
			return err
		}
	}

	if err := os.RemoveAll(filepath.Join(dir, rollback.CommittedFile)); err != nil {
		return err
	}
	return rollback.RemoveNote(dir)
}
