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

// removeUnfinished removes the partly written files that a killed run has left in folder, which need not exist. It may
// also remove a file that a concurrent run is writing, in which case that run writes it again; see create.
func removeUnfinished(folder string) error {
	entries, err := os.ReadDir(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, entry := range entries {
		if isUnfinished, _ := filepath.Match(durable.UnfinishedPattern, entry.Name()); isUnfinished {
			_ = os.Remove(filepath.Join(folder, entry.Name())) // a leftover file must not prevent archiving
		}
	}
	return err
}

// create is durable.Create, and starts again if another run has removed its unfinished file.
func create(path string, content []byte) (err error) {
	const attempts = 3 // each run removes files once, and a missing directory must not cause an endless loop
	for range attempts {
		if err = durable.Create(path, content); !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return err
}

// saveOnce durably saves content in folder, and returns the path: name.csv, or if that is taken, name.2.csv and so on.
// It never replaces a file, and reuses one that an earlier run saved with the same content.
func saveOnce(folder, name string, content []byte) (path string, err error) {
	for number := 1; ; number++ {
		path = filepath.Join(folder, name+".csv")
		if number > 1 {
			path = filepath.Join(folder, fmt.Sprintf("%s.%d.csv", name, number))
		}

		if err := create(path, content); !errors.Is(err, fs.ErrExist) {
			return path, err
		}
		if found, err := os.ReadFile(path); err == nil && bytes.Equal(found, content) {
			// The earlier run may have been killed before it synced. SyncFolder works on files too.
			return path, errors.Join(durable.SyncFolder(path), durable.SyncFolder(folder))
		}
	}
}
