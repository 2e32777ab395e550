package logarchive

import (
	"errors"
	"os"
	"path/filepath"

	"dems/internal/stored/durable"
	"dems/internal/stored/logfile"
)

// damagedDir is the subdirectory for damaged files. It is not copied, but demsd recover still names the files in it.
const damagedDir = "damaged"

// fileVersion changes whenever a copy command would consider a file changed.
type fileVersion struct {
	name            logfile.Name
	bytes, modified int64
}

// moveDamagedAside takes the damaged files out of dir, an hour's directory, before the copy command can replace good
// copies with them. It reads only the files that are new or have changed since the previous call.
func (c *copier) moveDamagedAside(dir string) error {
	names, err := logfile.Names(dir)
	if err != nil {
		return err
	}

	intact := make(map[fileVersion]bool, len(names))
	for _, name := range names {
		path := filepath.Join(dir, name.String())
		info, err := os.Stat(path)
		if err != nil { // it has just been pruned
			continue
		}
		version := fileVersion{name, info.Size(), info.ModTime().UnixNano()}
		if !c.intact[version] {
			_, err = logfile.Read(path)
		}
		intact[version] = err == nil

		if errors.Is(err, logfile.ErrDamaged) || errors.Is(err, logfile.ErrIncomplete) || errors.Is(err, logfile.ErrForeign) {
			aside := filepath.Join(c.config.Dir, damagedDir)
			c.config.Logger.Warn("a damaged file is moved aside, so that it is not copied", "to", aside, "error", err)
			if err := errors.Join(durable.MakeSubfolder(aside), os.Rename(path, filepath.Join(aside, name.String()))); err != nil {
				return err
			}
		}
	}
	c.intact = intact
	return nil
}
