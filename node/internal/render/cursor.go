package render

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"

	"dems"
	"dems/internal/stored/durable"

	"github.com/go-json-experiment/json"
)

// mark says which fact a log gets next: the first from a position on, after some records of that entry.
// A line names its entry but not its place in it, so a file tells only the number of these records.
type mark struct {
	From dems.Position `json:"from"`
	Skip int           `json:"skip,omitzero"`
}

// after returns the mark behind a fact.
func after(place dems.Position) mark {
	return mark{From: dems.Position{Index: place.Index, Place: place.Place + 1}}
}

// stage says how far a log is with the records of level 1, which come first.
//
//	unknown → copying    the log has no record
//	unknown → following  it has one, so only the cursor was lost
//	copying → following  all are written; after a crash before that, they are written anew
type stage string

const (
	unknown   stage = ""
	copying   stage = "copying"
	following stage = "following"
)

// progress is what the cursor keeps of a log.
type progress struct {
	Stage stage `json:"stage"`
	First mark  `json:"first"` // at the beginning of the present file
	Next  mark  `json:"next"`  // behind the last line that was written
}

// cursor is the progress of all logs. Its file has one line: a CRC-32 and JSON. It is overwritten in
// place, which is cheap enough to follow every write.
type cursor struct {
	path   string
	cities map[string]*progress
}

// readCursor returns an empty cursor if the file is missing or damaged. The logs then tell where they are.
func readCursor(path string) *cursor {
	data, _ := os.ReadFile(path)
	line, _, _ := bytes.Cut(data, []byte{'\n'})
	_, encoded, _ := bytes.Cut(line, []byte{' '})

	c := &cursor{path: path}
	if !bytes.HasPrefix(data, seal(encoded)) || json.Unmarshal(encoded, &c.cities) != nil || c.cities == nil {
		c.cities = make(map[string]*progress)
	}
	return c
}

func seal(encoded []byte) []byte {
	return fmt.Appendf(nil, "%08x %s\n", crc32.ChecksumIEEE(encoded), encoded)
}

// of returns the progress of a city's log.
func (c *cursor) of(city string) *progress {
	if c.cities[city] == nil {
		c.cities[city] = new(progress)
	}
	return c.cities[city]
}

// save writes the cursor. That survives the end of the process, but not a loss of power.
func (c *cursor) save() error {
	encoded, err := json.Marshal(c.cities, json.Deterministic(true))
	if err != nil {
		return err
	}

	file, err := create(c.path, os.O_WRONLY)
	if err != nil {
		return err
	}
	_, err = file.Write(seal(encoded))
	return errors.Join(err, file.Close())
}

// sync writes the cursor durably.
func (c *cursor) sync() error {
	if err := c.save(); err != nil {
		return err
	}
	return errors.Join(durable.SyncFolder(c.path), durable.SyncFolder(filepath.Dir(c.path)))
}

// create opens a file. It makes the file and its folder if they do not exist.
func create(path string, flags int) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_CREATE|flags, 0o600)
	if !errors.Is(err, fs.ErrNotExist) {
		return file, err
	}

	if err := durable.MakeFolder(filepath.Dir(path)); err != nil {
		return nil, err
	}
	return os.OpenFile(path, os.O_CREATE|flags, 0o600)
}
