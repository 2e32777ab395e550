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

// after returns the mark just after the fact at position.
func after(position dems.Position) mark {
	return mark{From: dems.Position{Index: position.Index, Offset: position.Offset + 1}}
}

// cursor is the progress of all logs. Its file is overwritten in place, which is cheap enough to do after every write
// to the logs.
type cursor struct {
	path   string
	cities rendered.Cursor
}

// readCursor reads the cursor file at path. If the file is missing or damaged, the cursor is empty, and each log's
// position is derived from its last lines.
func readCursor(path string) *cursor { return &cursor{path: path, cities: rendered.Read(path)} }

// of returns the progress of a city's log.
func (c *cursor) of(city string) *progress {
	if c.cities[city] == nil {
		c.cities[city] = new(progress)
	}
	return c.cities[city]
}

// save writes the cursor without syncing it, so it survives a crash of the process, but not a power failure.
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

// create opens the file at path with flags. It creates the file and its directory if they do not exist.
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
