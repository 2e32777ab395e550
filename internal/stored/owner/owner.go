// Package owner explains why this process may not use a file. The usual cause is that a server was once started as
// root. The package changes no file, and starts no goroutine.
package owner

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
)

// Explain adds the owner of the file to err, if err says that access to a file was denied. Other errors stay as they are.
func Explain(err error) error {
	denied, hasPath := errors.AsType[*fs.PathError](err)
	if !hasPath || !errors.Is(denied, fs.ErrPermission) {
		return err
	}
	if description := Describe(denied.Path); description != "" {
		return fmt.Errorf("%w (%s)", err, description)
	}
	return err
}

// Describe returns a clause with the owner and the mode of path, and the user of this process. If path does not exist
// or is hidden, it describes the nearest directory above it. It returns "" if there is none.
func Describe(path string) string {
	info, err := os.Stat(path)
	for err != nil && path != filepath.Dir(path) {
		path = filepath.Dir(path)
		info, err = os.Stat(path)
	}
	if err != nil {
		return ""
	}

	stat, isUnix := info.Sys().(*syscall.Stat_t)
	if !isUnix {
		return ""
	}
	return fmt.Sprintf("%s belongs to the user %s and has the mode %04o, and this process runs as %s",
		path, nameOf(int(stat.Uid)), info.Mode().Perm(), Self())
}

// Self returns the user of this process.
func Self() string { return nameOf(os.Geteuid()) }

// nameOf returns the name of a user, or the number if it has none, as is common in containers.
func nameOf(uid int) string {
	number := strconv.Itoa(uid)
	if found, err := user.LookupId(number); err == nil {
		return found.Username
	}
	return number
}
