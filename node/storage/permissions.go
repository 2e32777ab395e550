package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"dems/internal/program/quote"
	"dems/internal/stored/owner"
	"dems/node/internal/bugs"
	"dems/node/internal/rollback"

	"golang.org/x/sys/unix"
)

// checkPermissions returns an error if this process may not use the files of dir. It comes before the checks of their
// content, which would take an unreadable file for a damaged one, and advise to replace the node.
//
// It skips files that are missing, and those that belong to people or other programs, such as rotated city logs.
func checkPermissions(dir string) error {
	const read, write = unix.R_OK, unix.R_OK | unix.W_OK
	if info, err := os.Stat(dir); err == nil && !info.IsDir() { // prepare explains that
		return nil
	}

	for _, file := range []struct {
		name string
		mode uint32
	}{
		{".", write}, {logFile, write}, {rollback.CommittedFile, write}, {CityLogFolder, write},
		{markerFile, read}, {topologyFile, read}, {bugs.RecordFile, read}, {rollback.NoteFile, read},
	} {
		if err := checkPermission(dir, filepath.Join(dir, file.name), file.mode); err != nil {
			return err
		}
	}

	visit := func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil: // it was deleted meanwhile, or the check of its content reports the error
			return nil
		case entry.Name() == "lost+found": // of a mounted disk, and only root may read it
			return fs.SkipDir
		case entry.IsDir():
			return checkPermission(dir, path, write)
		}
		return checkPermission(dir, path, read)
	}
	for _, name := range []string{snapshotFolder, HistoryFolder} {
		// With the separator, WalkDir follows a symbolic link to another disk.
		if err := filepath.WalkDir(filepath.Join(dir, name)+string(filepath.Separator), visit); err != nil {
			return err
		}
	}
	return nil
}

// checkPermission checks one file or directory of the data folder dir.
func checkPermission(dir, path string, mode uint32) error {
	path = filepath.Clean(path)
	err := unix.Faccessat(unix.AT_FDCWD, path, mode, unix.AT_EACCESS)
	if !errors.Is(err, unix.EACCES) && !errors.Is(err, unix.EROFS) {
		return nil
	}

	verb := "read"
	if mode&unix.W_OK != 0 {
		verb = "written"
	}
	if errors.Is(err, unix.EROFS) {
		return fmt.Errorf("data directory %s cannot be written: %w", dir, err)
	}
	return fmt.Errorf("data directory %s cannot be %s: %w: %s. This is not damage, so keep the files. If the node was "+
		"once started as another user, run this as root: chown -R %s %s",
		dir, verb, err, owner.Describe(path), quote.Shell(owner.Self()), chownArguments(dir, path))
}

// chownArguments returns the quoted paths with which chown -R reaches the data folder dir, and path in it. chown follows
// no symbolic link, and dir or one of its folders may be a link to another disk.
func chownArguments(dir, path string) string {
	root, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return quote.Shell(dir)
	}

	relative, _ := filepath.Rel(dir, path) // path was joined to dir
	name, _, _ := strings.Cut(relative, string(filepath.Separator))
	entry := filepath.Join(root, name)
	if target, err := filepath.EvalSymlinks(entry); err == nil && target != entry {
		return quote.Shell(root) + " " + quote.Shell(target)
	}
	return quote.Shell(root)
}
