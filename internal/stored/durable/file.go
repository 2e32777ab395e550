// Package durable writes files that are there whole or not at all, whenever the process is killed
// or power is lost. It starts no goroutine.
package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// Write creates or replaces the file at path, whose content is the concatenation of pieces. It uses path with .tmp added
// as a temporary file.
func Write(path string, mode fs.FileMode, pieces ...[]byte) error {
	next := path + ".tmp"
	if err := create(next, mode, pieces); err != nil {
		return err
	}
	return Rename(next, path)
}

// WritePublic is like Write, for a file that every user must be able to read, whatever the umask is.
func WritePublic(path string, data []byte) error {
	const mode = 0o644
	next := path + ".tmp"
	if err := create(next, mode, [][]byte{data}); err != nil {
		return err
	}
	if err := os.Chmod(next, mode); err != nil {
		return err
	}
	return Rename(next, path)
}

// create writes pieces to a new file at next, in place of any that exists, and syncs it.
func create(next string, mode fs.FileMode, pieces [][]byte) error {
	if err := os.Remove(next); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	file, err := os.OpenFile(next, os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if err != nil {
		return err
	}
	for _, piece := range pieces {
		if _, err = file.Write(piece); err != nil {
			break
		}
	}
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return errors.Join(err, os.Remove(next))
	}
	return nil
}

// Rename renames a file within its folder.
func Rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return SyncFolder(filepath.Dir(to))
}

// SyncFolder makes the names in a folder durable, or the content of a file.
func SyncFolder(dir string) error {
	folder, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(folder.Sync(), folder.Close())
}

// MakeFolder makes a folder and its missing parents, and makes their names durable.
func MakeFolder(dir string) error {
	err := os.Mkdir(dir, 0o700)
	if errors.Is(err, fs.ErrNotExist) {
		if err := MakeFolder(filepath.Dir(dir)); err != nil {
			return err
		}
		err = os.Mkdir(dir, 0o700)
	}

	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return SyncFolder(filepath.Dir(dir))
}

// MakeSubfolder is like MakeFolder, but fails with fs.ErrNotExist if the parent of dir is missing. A running node uses it,
// so that it does not create its data folder again: a folder that is moved back would end up inside the new one.
func MakeSubfolder(dir string) error {
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return SyncFolder(filepath.Dir(dir))
}

// UnfinishedPattern matches the names of the files that a Create leaves behind if it is killed.
const UnfinishedPattern = ".dems-*.tmp"

// Create makes a file that only its owner can read. It never replaces one: the error is then fs.ErrExist.
func Create(path string, data []byte) error {
	unfinished, err := os.CreateTemp(filepath.Dir(path), UnfinishedPattern)
	if err != nil {
		return err
	}
	defer os.Remove(unfinished.Name()) // a link has the content by then, or nobody needs it

	_, err = unfinished.Write(data)
	if err := errors.Join(err, unfinished.Sync(), unfinished.Close()); err != nil {
		return err
	}
	if err := publish(unfinished.Name(), path); err != nil {
		return err
	}
	return SyncFolder(filepath.Dir(path))
}

// publish gives a file another name, unless that is taken.
func publish(from, to string) error {
	if err := os.Link(from, to); err == nil || errors.Is(err, fs.ErrExist) || errors.Is(err, fs.ErrNotExist) {
		return err
	}

	// Some file systems have no links, such as that of a memory stick. An empty file reserves the name there.
	reserved, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if err = reserved.Close(); err == nil {
		err = os.Rename(from, to)
	}
	if err != nil {
		return errors.Join(err, os.Remove(to))
	}
	return nil
}
