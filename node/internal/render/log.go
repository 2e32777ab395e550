package render

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"dems"
	"dems/internal/program/condition"
	"dems/internal/stored/durable"
)

const (
	oldSuffix   = ".old"
	bufferBytes = 256 << 10 // collected before a write, unless nothing else is waiting
)

// log is the files of one city.
type log struct {
	*progress
	city   dems.City
	path   string
	limit  int64 // bytes of one file
	cursor *cursor

	size     int64  // of the file when it was seen last
	buffer   []byte // lines that are not yet written
	buffered mark   // behind them

	isActive bool                // it was resumed, has the records of level 1, and no write has failed since
	retry    time.Time           // when to try to make it active
	failure  condition.Condition // of writes

	reported dems.Position // the end of the trimmed changes, when it was last logged that the log lacks some
}

// wants reports whether the log lacks the record of a fact of its city. Facts must come in order.
func (l *log) wants(position dems.Position) bool {
	next := l.buffered
	if position.Compare(next.From) < 0 {
		return false
	}
	if next.Skip == 0 || position.Index != next.From.Index {
		return true
	}

	l.buffered = mark{From: after(position).From, Skip: next.Skip - 1}
	return false
}

// skipTo passes over all facts before a mark.
func (l *log) skipTo(next mark) {
	if next.From.Compare(l.buffered.From) > 0 {
		l.buffered = next
	}
}

// add appends a line, behind which the log is at a mark. Where a file ends depends on the lines alone,
// so that all nodes have the same files.
func (l *log) add(line []byte, next mark) error {
	if l.size+int64(len(l.buffer)+len(line)) > l.limit {
		if err := l.makeRoom(len(line)); err != nil {
			return err
		}
	}

	l.buffer, l.buffered = append(l.buffer, line...), next
	if len(l.buffer) < bufferBytes {
		return nil
	}
	return l.flush()
}

// makeRoom renames the file in place of the one before, unless somebody else has made room.
func (l *log) makeRoom(needed int) error {
	if err := l.flush(); err != nil {
		return err
	}

	l.size = 0
	info, err := os.Stat(l.path)
	if err != nil {
		return ignoreMissing(err)
	}
	if info.Size() == 0 || info.Size()+int64(needed) <= l.limit {
		l.size = info.Size()
		return nil
	}

	// Afterwards only the cursor says where the log is.
	if err := errors.Join(ignoreMissing(durable.SyncFolder(l.path)), l.cursor.sync()); err != nil {
		return err
	}
	return ignoreMissing(durable.Rename(l.path, l.path+oldSuffix))
}

// flush writes the buffer to the file that has the log's name now.
func (l *log) flush() error {
	if len(l.buffer) > 0 {
		file, err := create(l.path, os.O_RDWR|os.O_APPEND)
		if err != nil {
			return err
		}
		if err := errors.Join(l.writeTo(file), file.Close()); err != nil {
			return err
		}
	}

	l.buffer, l.Next = l.buffer[:0], l.buffered
	return nil
}

func (l *log) writeTo(file *os.File) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}

	lines := l.buffer
	switch last := make([]byte, 1); {
	case info.Size() == 0:
		l.First = l.Next
		if err := l.cursor.sync(); err != nil {
			return err
		}
	case info.Size() != l.size: // somebody may have cut the file within a line
		if _, err := file.ReadAt(last, info.Size()-1); err == nil && last[0] != '\n' {
			lines = append([]byte{'\n'}, lines...)
		}
	}

	if _, err := file.Write(lines); err != nil {
		return err
	}
	l.size = info.Size() + int64(len(lines))
	if info.Size() > 0 {
		return nil
	}

	// A file that a loss of power leaves empty would look rotated, and its lines would not come again.
	return errors.Join(file.Sync(), ignoreMissing(durable.SyncFolder(filepath.Dir(l.path))))
}

// clear deletes what the log has.
func (l *log) clear() error {
	l.size = 0
	return errors.Join(ignoreMissing(os.Truncate(l.path, 0)), ignoreMissing(os.Remove(l.path+oldSuffix)))
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// sync makes the lines so far durable.
func (l *log) sync() error {
	if err := l.flush(); err != nil {
		return err
	}
	return ignoreMissing(durable.SyncFolder(l.path))
}
