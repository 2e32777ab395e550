package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"dems/internal/program/safetext"
	"dems/internal/stored/owner"
	"dems/node/internal/bugs"
	"dems/node/internal/rollback"

	"golang.org/x/sys/unix"
)

// checkPermissions returns an error if this process lacks permission to use the files in dir. It must run before the
// checks of their content, which would mistake an unreadable file for a damaged one, and advise replacing the node.
//
// It skips files that are missing, and those that belong to people or other programs, such as rotated city logs.
func checkPermissions(dir string) error {
	const read, write = unix.R_OK, unix.R_OK | unix.W_OK
	if info, err := os.Stat(dir); err == nil && !info.IsDir() { // prepare reports this case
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
		case entry.Name() == "lost+found": // the root of a mounted disk has one, which only root may read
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

// checkPermission checks that this process may access path, which is in the data directory dir, with mode.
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
		dir, verb, err, owner.Describe(path), safetext.ShellWord(owner.Self()), chownArguments(dir, path))
}

// chownArguments returns the quoted arguments for a chown -R that covers both the data directory dir and path, which is
// inside it. chown doesn't follow symbolic links, so if dir or its subdirectory is a link to another disk, the link's
// target has to be listed.
func chownArguments(dir, path string) string {
	root, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return safetext.ShellWord(dir)
	}

	relative, _ := filepath.Rel(dir, path) // cannot fail, because path is inside dir
	name, _, _ := strings.Cut(relative, string(filepath.Separator))
	entry := filepath.Join(root, name)
	if target, err := filepath.EvalSymlinks(entry); err == nil && target != entry {
		return safetext.ShellWord(root) + " " + safetext.ShellWord(target)
	}
	return safetext.ShellWord(root)
}
