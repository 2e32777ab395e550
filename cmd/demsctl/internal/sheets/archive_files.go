package sheets

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"dems/internal/stored/durable"
)

// abandonedAfter is the age of an unfinished file at which no other run can still be writing it.
const abandonedAfter = time.Hour

// prepareFolder makes the folder of the lists. It removes what a killed run has left half written.
func prepareFolder(folder string) error {
	if err := durable.MakeFolder(filepath.Clean(folder)); err != nil {
		return err
	}

	entries, err := os.ReadDir(folder)
	for _, entry := range entries {
		if isUnfinished, _ := filepath.Match(durable.UnfinishedPattern, entry.Name()); isUnfinished && isAbandoned(entry) {
			if failed := os.Remove(filepath.Join(folder, entry.Name())); !errors.Is(failed, fs.ErrNotExist) {
				err = errors.Join(err, failed)
			}
		}
	}
	return err
}

func isAbandoned(entry fs.DirEntry) bool {
	info, err := entry.Info()
	return err == nil && time.Since(info.ModTime()) > abandonedAfter
}

// saveOnce returns the path of a durable file with the content: name.csv, or else name.2.csv and so on. It replaces no
// file, and uses one that an earlier run has saved with the same content.
func saveOnce(folder, name string, content []byte) (path string, err error) {
	for number := 1; ; number++ {
		path = filepath.Join(folder, name+".csv")
		if number > 1 {
			path = filepath.Join(folder, fmt.Sprintf("%s.%d.csv", name, number))
		}

		if err := durable.Create(path, content); !errors.Is(err, fs.ErrExist) {
			return path, err
		}
		if found, err := os.ReadFile(path); err == nil && bytes.Equal(found, content) {
			return path, errors.Join(durable.SyncFolder(path), durable.SyncFolder(folder)) // that run may have been killed before
		}
	}
}
