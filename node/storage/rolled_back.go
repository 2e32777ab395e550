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

// earlierPrefix begins the name of a ReplacedFolder that has made room for data with a rollback.Note.
// Only an operator deletes such a folder.
const earlierPrefix = ReplacedFolder + "-"

// RolledBack returns the names of the folders of former data that hold committed entries which the
// cluster has lost. ReplacedFolder comes first. The node never deletes or overwrites them.
func RolledBack(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // a node fails by itself if its folder cannot be read
	for _, entry := range entries {
		name := entry.Name()
		isFormer := name == ReplacedFolder || strings.HasPrefix(name, earlierPrefix)
		if isFormer && hasNote(filepath.Join(dir, name)) {
			names = append(names, name)
		}
	}
	return names
}

func hasNote(dir string) bool { return exists(filepath.Join(dir, rollback.NoteFile)) }

// ownNote returns the note about the present data of a folder, and reports whether there is one.
func ownNote(dir string) (rollback.Note, bool) {
	note, found := rollback.ReadNote(dir)
	if !found {
		return note, false
	}

	marker, _, _ := readMarker(dir) // whose has read it
	return note, note.IsOf(marker.Incarnation)
}

// keepRolledBack is keepReplaced for data with a note. It loses neither that data nor an earlier generation.
func keepRolledBack(config *Config, note rollback.Note) error {
	dir := config.Dir
	replaced, partial := filepath.Join(dir, ReplacedFolder), filepath.Join(dir, partialFolder)

	// Only an interrupted call has begun to delete the data, or has put it there.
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

// isSameFile reports whether two folders have a small file with the same content.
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

// forgetLostHistory removes what would tell the next incarnation of the entries of this one. A stored
// topology from the lost history keeps its addresses, but gives way to the cluster's.
func forgetLostHistory(dir string) error {
	note, isNoted := ownNote(dir)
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
