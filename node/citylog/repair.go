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

// errNotRebuilt means that an attempt to rebuild a log has failed, and has left the writer unchanged. It can be
// retried.
var errNotRebuilt = errors.New("the file cannot be written anew")

// repair does the part of a repair that needs no peer: it adopts a longer file that was put at the log's path, or else
// salvages the intact records of a damaged log.
func (w *writer) repair(ctx context.Context) (err error) {
	if !w.damaged {
		err = w.adopt(ctx)
	}
	if w.damaged {
		err = w.salvage()
	}
	return err
}

// salvage rebuilds a damaged log from its intact records. It reads them from the open file, which still has all of them
// if the log was only deleted, renamed or replaced. It can't be cancelled, because the open file may be the last copy,
// and would be lost when it is closed.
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

// rebuild replaces the file at the log's path with the first keep bytes of the open file. The replaced file is set
// aside.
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
		_ = os.Remove(fresh) // if this fails, the next attempt overwrites the file
		return fmt.Errorf("%w: %w", errNotRebuilt, err)
	}
	return w.reopen()
}

// copyTo writes the first size bytes of the open file to path, and syncs them.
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

// setAside renames the file at path to PATH.damaged for people to examine, unless it is missing or empty. If that name
// is taken, it adds a number, because the earlier file may have records that no other file has.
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

// reopen opens the file that is now at the log's path. It discards the index and builds a new one, which reads every
// line.
func (w *writer) reopen() error {
	w.published.Store(new(view))
	if err := errors.Join(w.close(), os.RemoveAll(w.indexPath())); err != nil {
		return err
	}
	return errors.Join(w.open(), durable.SyncFolder(filepath.Dir(w.path)))
}

// adopt handles changes from outside to the file of a log that lacks records. If someone has put a longer file at the
// log's path, it may be a copy with the missing records, so adopt opens it. After any other change, it marks the log as
// damaged.
func (w *writer) adopt(ctx context.Context) error {
	info, damage := w.statPath()
	if damage == "" {
		return nil
	}

	// Wait until the size is stable, because a file that is growing is still being copied.
	for before := fs.FileInfo(nil); info != nil && (before == nil || before.Size() != info.Size()); {
		if !wait.For(ctx, inspectInterval) {
			return nil
		}
		before = info
		info, _ = w.statPath()
	}
	if info == nil || info.Size() <= w.end.offset {
		w.damaged = true
		return nil
	}

	// An error from reopen would stop the node. So check first that the file can be opened, which fails if root made
	// the copy, for example.
	file, err := os.OpenFile(w.path, os.O_RDWR, 0)
	if err != nil {
		return fmt.Errorf("%w: %w", errNotRebuilt, err)
	}
	return errors.Join(file.Close(), w.reopen())
}
