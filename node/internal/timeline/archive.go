package timeline

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dems/cluster"
	"dems/internal/stored/logfile"
)

// Archive is what a log directory and a directory of backups hold.
type Archive struct {
	Histories []*History // those of one cluster are adjacent
	Unusable  []Unusable

	families []*family
}

// Unusable is a file that is in no history.
type Unusable struct {
	Name logfile.Name // zero if its name doesn't say what it should hold
	Err  error        // includes its path
}

// Files returns the paths of the files in dir and its subdirectories, except hidden ones.
func Files(ctx context.Context, dir string) (paths []string, err error) {
	if _, err := os.ReadDir(dir); err != nil {
		return nil, err
	}

	root := dir + string(filepath.Separator) // the separator makes the walk follow a symbolic link at dir
	err = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == root {
			return err
		}
		switch isHidden := strings.HasPrefix(entry.Name(), ".") || entry.Name() == "lost+found"; {
		case isHidden && entry.IsDir():
			return fs.SkipDir
		case !isHidden && !entry.IsDir():
			paths = append(paths, path)
		}
		return ctx.Err()
	})
	return paths, err
}

// Scan reads and checks the log files at paths, and sorts them and backups into histories. It holds one file in memory
// at a time.
func Scan(ctx context.Context, paths []string, backups []Backup) (*Archive, error) {
	a := new(Archive)
	for _, named := range a.inOrder(paths) {
		switch file, err := logfile.Read(named.path); {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		// Such a file may be intact, so the advice for damage would lose its entries for nothing.
		case errors.Is(err, fs.ErrPermission), errors.Is(err, cluster.ErrNewer):
			return nil, err
		case err != nil:
			a.Unusable = append(a.Unusable, Unusable{named.name, err})
		case !file.IsEmpty():
			a.familyOf(file.Cluster).addFile(named.path, file)
		}
	}

	backups = slices.Clone(backups)
	slices.SortStableFunc(backups, func(a, b Backup) int { return cmp.Compare(a.ID.Index, b.ID.Index) })
	for _, backup := range backups {
		a.familyOf(backup.Cluster).addBackup(backup)
	}

	for _, f := range a.families {
		for _, h := range f.histories {
			h.Fork = f.fork
			h.Name = f.cluster.String()
			if len(f.histories) > 1 {
				h.Name += "-" + h.origin.String()[:8]
			}
			h.adoptOrigin(backups)
			a.Histories = append(a.Histories, h)
		}
	}
	return a, nil
}

// adoptOrigin adds the backups of other clusters from which h may have been restored, so that it can be recovered even
// before its first own backup. Its first entry fails on any backup but the right one.
func (h *History) adoptOrigin(backups []Backup) {
	for _, backup := range backups {
		isOldest := len(h.Backups) == 0 || backup.ID.Index <= h.Backups[0].ID.Index
		isAdjacent := len(h.Parts) > 0 && (backup.ID.Index == h.Parts[0].After || backup.IsAmended && backup.ID.Index+1 == h.Parts[0].After)
		if isAdjacent && backup.Cluster != h.Cluster && isOldest {
			h.Backups = slices.Insert(h.Backups, 0, backup)
		}
	}
}

type namedFile struct {
	path string
	name logfile.Name
}

// inOrder sorts paths by their first entries. A file that was renamed is recognised by its content.
func (a *Archive) inOrder(paths []string) (files []namedFile) {
	for _, path := range paths {
		name, isNamed := logfile.ParseName(filepath.Base(path))
		if !isNamed {
			file, err := logfile.Read(path)
			if err != nil {
				a.Unusable = append(a.Unusable, Unusable{Err: err})
				continue
			}
			name, _ = file.Encode()
		}
		files = append(files, namedFile{path, name})
	}

	slices.SortStableFunc(files, func(a, b namedFile) int { return cmp.Compare(a.name.First, b.name.First) })
	return files
}

func (a *Archive) familyOf(id cluster.ID) *family {
	for _, f := range a.families {
		if f.cluster == id {
			return f
		}
	}
	f := &family{cluster: id}
	a.families = append(a.families, f)
	return f
}
