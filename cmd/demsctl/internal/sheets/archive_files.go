package sheets

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"dems/internal/stored/durable"
)

// prepareFolder makes the folder of the lists. It removes what a killed run has left half written.
func prepareFolder(folder string) error {
	if err := durable.MakeFolder(filepath.Clean(folder)); err != nil {
		return err
	}

	entries, err := os.ReadDir(folder)
	for _, entry := range entries {
		if isUnfinished, _ := filepath.Match(durable.UnfinishedPattern, entry.Name()); isUnfinished {
			err = errors.Join(err, os.Remove(filepath.Join(folder, entry.Name())))
		}
	}
	return err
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
