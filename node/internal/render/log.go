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
	bufferBytes = 256 << 10 // how much is buffered before a write, while more facts are waiting
)

// log writes the city log of one city.
type log struct {
	*progress // the Stage, and the marks First and Next, which the cursor file stores

	city   dems.City
	path   string
	limit  int64 // the maximum size of one file, in bytes
	cursor *cursor

	size     int64  // of the file when it was last checked or written
	buffer   []byte // lines that are not yet written
	buffered mark   // the position after those lines; becomes Next when they are written

	isActive bool                // it is ready for facts: Renderer.activate succeeded, and no write failed since
	retry    time.Time           // the earliest time for the next attempt to activate it
	failure  condition.Condition // keeps a continuing write error from being logged at every attempt

	reported dems.Position // where the trimmed history ended when Renderer.reportTrimmed last logged that
}

// wants reports whether the log still needs the record of the fact at position, which concerns its city. It counts down
// the mark's Skip, so it must be called once for each such fact, in order.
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

// skipTo advances the log to next, without writing the facts before it. It never moves the log back.
func (l *log) skipTo(next mark) {
	if next.From.Compare(l.buffered.From) > 0 {
		l.buffered = next
	}
}

// add buffers line, and advances the log to next. It rotates the file first if line would not fit. The point of
// rotation thus depends only on the lines, and not on when they are flushed, so all nodes have the same files.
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

// makeRoom flushes the buffer, and renames the file to <CITY>.log.old, which replaces the previous one. It skips the
// rename if needed more bytes fit after all, because an operator has rotated or truncated the file.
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

	// After the rename, the log has no last line to resume from, so the cursor must be durable first. So must the lines
	// that the cursor counts as written. SyncFolder also syncs the content of a file.
	if err := errors.Join(ignoreMissing(durable.SyncFolder(l.path)), l.cursor.sync()); err != nil {
		return err
	}
	return ignoreMissing(durable.Rename(l.path, l.path+oldSuffix))
}

// flush appends the buffer to the file at l.path. It opens the file each time, in case an operator has rotated it.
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
	// A new file begins. resume needs First if the file starts in the middle of an entry's records.
	case info.Size() == 0:
		l.First = l.Next
		if err := l.cursor.sync(); err != nil {
			return err
		}
	case info.Size() != l.size: // an operator may have truncated the file in the middle of a line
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

	// The first write to a file is synced. If a power failure left the file empty, it would look as if an operator had
	// rotated it. The log would then resume from the cursor, and these lines would never be written again.
	return errors.Join(file.Sync(), ignoreMissing(durable.SyncFolder(filepath.Dir(l.path))))
}

// clear empties the log's file, and deletes its .old file.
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
