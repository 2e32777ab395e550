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
	bufferBytes       = 256 << 10 // collected before a write, unless nothing else is waiting
	checkpointRecords = 8192      // between checkpoints: bounds what is read to find a record, and after a crash
)

// log is one city's log. It belongs to the goroutine of Run.
type log struct {
	*readable
	writer    *writer      // nil while another goroutine has it, which appends records that are missing
	replay    *scanner     // how far Raft has replayed what the log has already; nil: nothing to compare
	restored  *position    // to compare the log with once its gap is closed; nil: none
	held      []fsm.Record // that come after the missing ones
	heldBytes int
}

// readable is what every goroutine may use of a log.
type readable struct {
	city        dems.City
	path        string
	published   atomic.Pointer[view]
	gap         atomic.Pointer[Gap] // nil: no record is missing
	needsVerify atomic.Bool         // verify is to read the file
	garbled     atomic.Bool         // verify has found other lines than were written
}

// writer appends to the files of a log. It belongs to the goroutine that has it.
type writer struct {
	*readable
	file, index *os.File
	buffer      []byte       // lines that are not yet written
	end         checkpoint   // of all lines, buffer included
	checkpoints []checkpoint // all in the index
	opened      fs.FileInfo  // identifies file
	seen        fs.FileInfo  // the file at the last inspection
	shortened   bool         // the index knew of more records than the file had when it was opened
	damaged     bool         // the file is to be salvaged
}

// view is the part of a log that readers see: the written lines.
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

// open opens the log and cuts off what a crash left torn.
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

// recover finds the end of the log from its last checkpoint on, and cuts off the rest.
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

// recoverIndex reads the checkpoints that fit the log, and cuts off the rest.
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

// appendFile appends all lines of a file, unless ctx ends before, and closes it.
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

// count moves the end behind a line, and writes a checkpoint if one is due.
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

// save makes the log durable and writes a checkpoint.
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

// show lets readers see what is written.
func (w *writer) publish() { w.published.Store(&view{w.end, w.checkpoints, w.opened}) }

// hold keeps a record until those before it are there. At the limit it drops all records that it
// keeps: they are fetched like those before them.
func (l *log) hold(record fsm.Record, limit int) {
	if l.heldBytes += len(record.Line); l.heldBytes > limit {
		l.held, l.heldBytes = nil, len(record.Line)
	}
	l.held = append(l.held, record)
}
