package rollback

import (
	"encoding/json/v2"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"dems/internal/stored/durable"
	"dems/node/internal/seal"
)

// NoteFile is the name of the file that holds a Note, in a data directory or in its replaced/ subdirectory.
const NoteFile = "rollback.json"

// Note records that a data directory has committed entries that other nodes contradict. It may hold the only copy of
// acknowledged writes.
type Note struct {
	Incarnation uint64    `json:"incarnation"`
	Found       time.Time `json:"found"`     // when the conflict was detected
	Differs     uint64    `json:"differs"`   // an index at which the histories differ
	Committed   uint64    `json:"committed"` // the last index that the node knew to be committed
}

// ReadNote returns the note in dir, and reports whether there is one. If the file is damaged, it returns the zero Note
// and true, so that the data stays protected.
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

// IsOf reports whether n concerns the data of incarnation. It may be about an earlier one, because older versions of
// DEMS leave the file behind when they move the data to replaced/. A damaged note matches every incarnation.
func (n Note) IsOf(incarnation uint64) bool { return n.Incarnation == incarnation || n == Note{} }

func writeNote(dir string, note Note) error {
	data, err := json.Marshal(note)
	if err != nil {
		return err
	}
	return durable.Write(filepath.Join(dir, NoteFile), 0o600, seal.Add(data))
}

// RemoveNote deletes the note in dir, if there is one.
func RemoveNote(dir string) error {
	err := os.Remove(filepath.Join(dir, NoteFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(err, durable.SyncFolder(dir))
}
