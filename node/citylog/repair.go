package citylog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"dems/internal/stored/durable"
	"dems/internal/wait"
)

// errNotRebuilt means that a log is as it was before the attempt to rebuild it.
var errNotRebuilt = errors.New("the file cannot be written anew")

// repair does for a log with a gap what is possible without peers.
func (w *writer) repair(ctx context.Context) (err error) {
	if !w.damaged {
		err = w.adopt(ctx)
	}
	if w.damaged {
		err = w.salvage()
	}
	return err
}

// salvage makes a damaged log consist of its intact records. It reads them from the open file, which
// still has all of them if the log was only deleted, renamed or replaced. It is not interrupted: the
// open file may be the last copy.
func (w *writer) salvage() error {
	intact, err := w.published.Load().intact(context.Background(), w.file)
	if err != nil {
		return fmt.Errorf("%w: %w", errNotRebuilt, err)
	}

	if _, damage := w.statPath(); damage != "" || intact != w.end {
		if err := w.rebuild(intact.offset); err != nil {
			return err
		}
	}
	w.damaged = false
	return nil
}

// rebuild replaces the file at the log's path with the first bytes of the open file.
func (w *writer) rebuild(keep int64) error {
	fresh := w.path + ".new"
	err := w.copyTo(fresh, keep)
	if err == nil {
		err = setAside(w.path)
	}
	if err == nil {
		err = os.Rename(fresh, w.path)
	}
	if err != nil {
		_ = os.Remove(fresh) // the next attempt overwrites it otherwise
		return fmt.Errorf("%w: %w", errNotRebuilt, err)
	}
	return w.reopen()
}

// copyTo writes the first bytes of the open file to another one, durably.
func (w *writer) copyTo(path string, size int64) error {
	if err := durable.MakeFolder(filepath.Dir(path)); err != nil { // it may have been deleted with the log
		return err
	}

	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, io.NewSectionReader(w.file, 0, size))
	return errors.Join(err, file.Sync(), file.Close())
}

// setAside renames a file for people to examine, unless it is missing or empty. It overwrites no
// earlier one, which may have records that no other file has.
func setAside(path string) error {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0 {
		return nil
	}

	name := path + ".damaged"
	for number := 2; ; number++ {
		if _, err := os.Lstat(name); err != nil {
			return os.Rename(path, name)
		}
		name = fmt.Sprintf("%s.damaged.%d", path, number)
	}
}

// reopen opens the file that is at the log's path now. It indexes the file anew, so every line is
// read.
func (w *writer) reopen() error {
	w.published.Store(new(view))
	if err := errors.Join(w.close(), os.RemoveAll(w.indexPath())); err != nil {
		return err
	}
	return errors.Join(w.open(), durable.SyncFolder(filepath.Dir(w.path)))
}

// adopt opens a longer file that somebody has put in the place of a log with a gap: it may be a copy
// with the missing records. After any other change the log counts as damaged.
func (w *writer) adopt(ctx context.Context) error {
	info, damage := w.statPath()
	if damage == "" {
		return nil
	}

	for before := fs.FileInfo(nil); info != nil && (before == nil || before.Size() != info.Size()); {
		if !wait.For(ctx, inspectInterval) { // a file that grows is still being copied
			return nil
		}
		before = info
		info, _ = w.statPath()
	}
	if info == nil || info.Size() <= w.end.offset {
		w.damaged = true
		return nil
	}

	file, err := os.OpenFile(w.path, os.O_RDWR, 0) // a copy that belongs to root must not stop the node
	if err != nil {
		return fmt.Errorf("%w: %w", errNotRebuilt, err)
	}
	return errors.Join(file.Close(), w.reopen())
}
