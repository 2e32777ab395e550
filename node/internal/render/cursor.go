package render

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"dems"
	"dems/internal/stored/durable"
	"dems/node/internal/rendered"
)

type (
	mark     = rendered.Mark
	progress = rendered.Progress
)

// after returns the mark behind a fact.
func after(position dems.Position) mark {
	return mark{From: dems.Position{Index: position.Index, Place: position.Place + 1}}
}

// cursor is the progress of all logs. Its file is overwritten in place, which is cheap enough to follow every write.
type cursor struct {
	path   string
	cities rendered.Cursor
}

// readCursor returns an empty cursor if the file is missing or damaged. The logs then tell where they are.
func readCursor(path string) *cursor { return &cursor{path: path, cities: rendered.Read(path)} }

// of returns the progress of a city's log.
func (c *cursor) of(city string) *progress {
	if c.cities[city] == nil {
		c.cities[city] = new(progress)
	}
	return c.cities[city]
}

// save writes the cursor. That survives the end of the process, but not a loss of power.
func (c *cursor) save() error {
	encoded, err := c.cities.Encode()
	if err != nil {
		return err
	}

	file, err := create(c.path, os.O_WRONLY)
	if err != nil {
		return err
	}
	_, err = file.Write(encoded)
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

	if err := durable.MakeSubfolder(filepath.Dir(path)); err != nil {
		return nil, err
	}
	return os.OpenFile(path, os.O_CREATE|flags, 0o600)
}
