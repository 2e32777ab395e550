package citylog

import (
	"bufio"
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"

	"dems"
	"dems/fsm"
)

const (
	bufferBytes       = 256 << 10 // how much is buffered before a write, while more records are waiting
	checkpointRecords = 8192      // records between checkpoints; limits the reading to find a record, or after a crash
)

// log is one city's log. If records are missing from it, it has a gap, and another goroutine fetches them from the
// peers. Only the goroutine of Run uses its fields, except for those of readable.
type log struct {
	*readable
	// writer is nil while the log has a gap, because the goroutine that repairs the log owns it then.
	writer *writer
	// replay reads the records that Raft is replaying and that the file already has, so that they can be compared. It
	// is nil if there are none.
	replay *scanner
	// restored is the position with which resume must compare the log once its gap is closed, or nil.
	restored *position
	// held has the records that have arrived during the gap. resume appends them.
	held      []fsm.Record
	heldBytes int // the size of held
}

// readable is the part of a log that is safe for concurrent use.
type readable struct {
	city        dems.City
	path        string
	published   atomic.Pointer[view] // what has been written to the file
	gap         atomic.Pointer[Gap]  // nil if no record is missing
	needsVerify atomic.Bool          // asks verify to read the file
	garbled     atomic.Bool          // verify has found that the content differs from what was written
}

// writer appends to a log and its index. One goroutine at a time owns it: that of Run, or the one that repairs the log.
type writer struct {
	*readable
	file, index *os.File
	buffer      []byte       // lines that are not yet written
	end         checkpoint   // the end of the log, including buffer
	checkpoints []checkpoint // all checkpoints in the index
	opened      fs.FileInfo  // identifies file, to detect that it was replaced
	seen        fs.FileInfo  // the file at the last inspection
	shortened   bool         // when it was opened, the file was shorter than its index said
	damaged     bool         // the file was changed from outside, so repair must call salvage
}

// view is an immutable description of the lines that have been written to the file, for concurrent readers.
type view struct {
	end         checkpoint
	checkpoints []checkpoint
	opened      fs.FileInfo
}

func openLog(dir string, city dems.City) (*log, error) {
	shared := &readable{city: city, path: filepath.Join(dir, city.String()+".log")}
	l := &log{readable: shared, writer: &writer{readable: shared}}
	return l, l.writer.open()
}

// open opens the log and its index, and removes any torn lines that a crash has left at their ends.
func (w *writer) open() (err error) {
	if w.file, err = os.OpenFile(w.path, os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600); err != nil {
		return err
	}
	if w.index, err = os.OpenFile(w.indexPath(), os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600); err != nil {
		return errors.Join(err, w.file.Close())
	}
	if err := w.recover(); err != nil {
		return errors.Join(err, w.close())
	}
	return nil
}

func (w *writer) indexPath() string { return w.path[:len(w.path)-len("log")] + "index" }

func (w *writer) close() error { return errors.Join(w.file.Close(), w.index.Close()) }

// recover finds the end of the log by reading from its last checkpoint, and truncates the file after the last valid
// line.
func (w *writer) recover() error {
	if err := w.recoverIndex(); err != nil {
		return err
	}
	w.buffer, w.end = nil, lastOf(w.checkpoints)
	rest := io.NewSectionReader(w.file, w.end.offset, math.MaxInt64-w.end.offset)
	for reader := bufio.NewReaderSize(rest, maxLineBytes); ; {
		line, err := reader.ReadSlice('\n')
		if err == io.EOF || err == bufio.ErrBufferFull || err == nil && !valid(line) {
			break
		}
		if err == nil {
			err = w.advance(line)
		}
		if err != nil {
			return err
		}
	}
	w.publish()
	if info, err := w.file.Stat(); err != nil || info.Size() == w.end.offset {
		return err
	}
	return w.file.Truncate(w.end.offset)
}

// recoverIndex loads the valid checkpoints that lie within the log file, and rewrites the index if it has anything
// else.
func (w *writer) recoverIndex() error {
	info, err := w.file.Stat()
	if err != nil {
		return err
	}
	data, err := io.ReadAll(io.NewSectionReader(w.index, 0, math.MaxInt64))
	if err != nil {
		return err
	}
	w.checkpoints, _ = parseIndex(data, w.city)
	w.opened, w.seen = info, info
	w.shortened = lastOf(w.checkpoints).offset > info.Size()
	for lastOf(w.checkpoints).offset > info.Size() {
		w.checkpoints = w.checkpoints[:len(w.checkpoints)-1]
	}
	whole := []byte(indexHeader + w.city.String() + "\n")
	for _, c := range w.checkpoints {
		whole = c.appendLine(whole)
	}
	if string(whole) == string(data) {
		return nil
	}
	if err := w.index.Truncate(0); err != nil {
		return err
	}
	_, err = w.index.Write(whole)
	return err
}

func (w *writer) append(line []byte) error {
	w.buffer = append(w.buffer, line...)
	if err := w.advance(line); err != nil || len(w.buffer) < bufferBytes {
		return err
	}
	return w.flush()
}

// appendFile appends all lines of file to the log, and closes file. It stops early if ctx ends.
func (w *writer) appendFile(ctx context.Context, file *os.File) error {
	defer file.Close() // only read
	reader := bufio.NewReaderSize(io.NewSectionReader(file, 0, math.MaxInt64), maxLineBytes)
	for ctx.Err() == nil {
		line, err := reader.ReadSlice('\n')
		if err == io.EOF {
			return w.flush()
		}
		if err == nil {
			err = w.append(line)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// advance moves w.end past line, and writes a checkpoint if one is due.
func (w *writer) advance(line []byte) error {
	w.end = w.end.after(line)
	if w.end.records-lastOf(w.checkpoints).records < checkpointRecords {
		return nil
	}
	return w.writeCheckpoint()
}

func (w *writer) flush() error {
	if len(w.buffer) == 0 {
		return nil
	}
	if _, err := w.file.Write(w.buffer); err != nil {
		return err
	}
	w.buffer = w.buffer[:0]
	w.publish()
	return nil
}

// writeCheckpoint syncs the log, and then appends a checkpoint for its end to the index. It doesn't sync the index.
func (w *writer) writeCheckpoint() error {
	if err := w.flush(); err != nil || w.end.offset == lastOf(w.checkpoints).offset {
		return err
	}
	if err := w.file.Sync(); err != nil {
		return err
	}
	if _, err := w.index.Write(w.end.appendLine(nil)); err != nil {
		return err
	}
	w.checkpoints = append(w.checkpoints, w.end)
	w.publish()
	return nil
}

// sync makes the log and the index durable up to their ends.
func (w *writer) sync() error {
	if err := w.writeCheckpoint(); err != nil {
		return err
	}
	return w.index.Sync()
}

// publish makes the written lines visible to readers.
func (w *writer) publish() { w.published.Store(&view{w.end, w.checkpoints, w.opened}) }

// hold keeps record in memory until the gap before it is closed. If the held records would exceed limit bytes, it drops
// the earlier ones, which then have to be fetched from the peers too.
func (l *log) hold(record fsm.Record, limit int) {
	l.heldBytes += len(record.Line)
	if l.heldBytes > limit {
		l.held, l.heldBytes = nil, len(record.Line)
	}
	l.held = append(l.held, record)
}
