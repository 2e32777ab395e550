package database

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// While a database is open, SQLite keeps two more files beside it: the write-ahead log and its index. The first program
// to open the database creates them, even if it only reads. The last one deletes them, but only if it can write.

// companions returns the paths of the log and its index for the database at path.
func companions(path string) (log, index string) {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	return path + "-wal", path + "-shm"
}

func isWritable(directory string) bool { return unix.Access(directory, unix.W_OK|unix.X_OK) == nil }

// mustReadUnlocked returns the state of the database at path, if this user has to read it without the log and its index,
// and so without locks. Otherwise it returns nil.
//
// That is the case if the two files are missing, and this user either cannot create them, or would create files that the
// database's owner cannot write to. Root gives them to the owner.
func mustReadUnlocked(path string) (fs.FileInfo, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, nil // exists reports it
	}

	log, index := companions(path)
	user, owner := os.Geteuid(), int(info.Sys().(*syscall.Stat_t).Uid)
	if (user == owner || user == 0) && isWritable(filepath.Dir(log)) && unix.Access(path, unix.W_OK) == nil {
		return nil, nil
	}

	logInfo, logErr := os.Stat(log)
	_, indexErr := os.Stat(index)
	switch {
	case logErr == nil && indexErr == nil:
		return nil, nil
	case logErr == nil && logInfo.Size() > 0:
		return nil, fmt.Errorf("%s has changes that are not in the database yet, and reading them needs write access. Run the query "+
			"as the owner of %s, in a directory that the owner can write to", log, path)
	}
	return info, nil
}

var errChangedUnlocked = errors.New("the file changed during the query, so the result may be wrong; run the query again")

// hasChangedUnlocked reports whether a writer has changed the file since it was opened without locks.
func (f *sqliteFile) hasChangedUnlocked() bool {
	if f.unlocked == nil {
		return false
	}
	current, err := os.Stat(f.path)
	return err != nil || !current.ModTime().Equal(f.unlocked.ModTime()) || current.Size() != f.unlocked.Size()
}

// accessAdvice names a file or directory to which this user lacks the necessary access. It returns "" if there is none.
func (f *sqliteFile) accessAdvice() string {
	mode, verb := uint32(unix.R_OK|unix.W_OK), "write to"
	if f.readOnly {
		mode, verb = unix.R_OK, "read"
	}

	log, index := companions(f.path)
	for _, path := range []string{f.path, log, index} {
		if err := unix.Access(path, mode); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Sprintf("this user cannot %s %s. Run demsmirror as the copy's owner, or correct that file with chown or chmod", verb, path)
		}
	}
	if directory := filepath.Dir(log); !f.readOnly && !isWritable(directory) {
		return fmt.Sprintf("SQLite creates files beside the copy, so allow this user to write to the directory %s", directory)
	}
	return ""
}
