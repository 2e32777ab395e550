package rollback

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"dems/internal/stored/durable"
	"dems/node/internal/seal"

	"github.com/go-json-experiment/json"
)

// NoteFile has the Note of a data folder, or of the former data in it.
const NoteFile = "rollback.json"

// Note says that a folder has committed entries that other nodes contradict.
type Note struct {
	Incarnation uint64    `json:"incarnation"`
	Found       time.Time `json:"found"`
	Differs     uint64    `json:"differs"`   // an index at which the histories differ
	Committed   uint64    `json:"committed"` // the last index that the node knew to be committed
}

// ReadNote returns the note of a folder, and reports whether it has one. A note that is damaged is
// the zero Note: it protects the data all the same.
func ReadNote(dir string) (note Note, found bool) {
	data, err := os.ReadFile(filepath.Join(dir, NoteFile))
	if errors.Is(err, fs.ErrNotExist) {
		return Note{}, false
	}
	if err != nil || seal.Check(data) != nil || json.Unmarshal(data, &note) != nil {
		return Note{}, true
	}
	return note, true
}

// IsOf reports whether a note is about an incarnation. An older program leaves the note behind when it
// empties the folder.
func (n Note) IsOf(incarnation uint64) bool { return n.Incarnation == incarnation || n == Note{} }

func writeNote(dir string, note Note) error {
	data, err := json.Marshal(note)
	if err != nil {
		return err
	}
	return durable.Write(filepath.Join(dir, NoteFile), 0o600, seal.Add(data))
}

// RemoveNote removes the note of a folder, if it has one.
func RemoveNote(dir string) error {
	err := os.Remove(filepath.Join(dir, NoteFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(err, durable.SyncFolder(dir))
}
