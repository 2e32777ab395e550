package citylog

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"dems"
	"dems/internal/program/condition"
	"dems/internal/stored/durable"
)

// readsBytes limits the size of a read log. Each city has at most two, the current and the previous one, so reads
// cannot fill the disk.
const readsBytes = 64 << 20

var errDiskLow = errors.New("the disk is nearly full")

// Read is the record of a read.
type Read struct {
	City dems.City
	Line []byte // a JSON object and a line feed
}

// AppendReads queues reads for the read logs. If the queue is full, it waits until there is room or ctx ends.
func (l *Logs) AppendReads(ctx context.Context, reads []Read) error {
	return send(ctx, l, l.reads, reads)
}

// OfferReads is like AppendReads, but never waits. If the queue is full, it drops reads.
func (l *Logs) OfferReads(reads []Read) {
	select {
	case l.reads <- reads:
	default:
	}
}

// readsPause is the minimum time between two writes to the read logs, unless a buffer is full. Each write wakes
// operating system threads, which costs more than serving a few reads.
const readsPause = 20 * time.Millisecond

// readLog holds the records of one city's reads.
type readLog struct {
	path      string
	file      *os.File // nil until it is needed
	size      int64
	waiting   []byte              // lines that are not yet written
	checkedAt time.Time           // when wasRotated last checked the file
	failure   condition.Condition // writes are failing
}

// writeReads writes the records of reads until ctx ends and the queue is empty. It never syncs them. Nothing depends on
// these records, so a failed write only loses them, and doesn't stop the node.
func (l *Logs) writeReads(ctx context.Context) {
	logs := make(map[dems.City]*readLog)
	defer func() {
		for _, log := range logs {
			_ = log.file.Close() // fails harmlessly if the file was never opened
		}
	}()

	var paused <-chan time.Time // not nil for readsPause after a write
	for isLast := false; !isLast; {
		select {
		case <-ctx.Done():
			isLast = len(l.reads) == 0
		case <-paused:
			paused = nil
		case reads := <-l.reads:
			for _, read := range reads {
				if !read.City.Valid() { // the city becomes part of a file name
					continue
				}

				log := logs[read.City]
				if log == nil {
					log = &readLog{path: filepath.Join(l.config.Dir, read.City.String()+".reads.log")}
					logs[read.City] = log
				}
				log.waiting = append(log.waiting, read.Line...)
			}
		}

		isDue := isLast || paused == nil && len(l.reads) == 0
		for _, log := range logs {
			if len(log.waiting) > 0 && (isDue || len(log.waiting) >= bufferBytes) {
				if paused == nil {
					paused = time.After(readsPause)
				}

				err := errDiskLow
				if l.config.IsDiskLow == nil || !l.config.IsDiskLow() {
					err = log.write()
				}
				log.waiting = log.waiting[:0]
				if err != nil {
					log.failure.Report(l.config.Logger, slog.LevelWarn,
						"read requests are served, but cannot be recorded in a city's read log", "path", log.path, "error", err)
				} else {
					log.failure.Clear(l.config.Logger, "read requests are being recorded again", "path", log.path)
				}
			}
		}
	}
}

// wasRotated reports whether the file was deleted, renamed or truncated from outside. It checks at most once per
// inspectInterval, and returns false in between.
func (r *readLog) wasRotated() bool {
	if time.Since(r.checkedAt) < inspectInterval {
		return false
	}
	r.checkedAt = time.Now()

	info, err := os.Stat(r.path)
	return err != nil || info.Size() != r.size
}

// write writes r.waiting to the file. If that would exceed readsBytes, it first renames the file to PATH.old, replacing
// any previous one, and starts a new file.
func (r *readLog) write() (err error) {
	if r.file != nil && r.wasRotated() {
		err = r.file.Close()
		r.file = nil
	}
	if r.file != nil && r.size+int64(len(r.waiting)) > readsBytes {
		err = errors.Join(r.file.Close(), os.Rename(r.path, r.path+".old"))
		r.file = nil
	}
	if r.file == nil && err == nil {
		err = durable.MakeSubfolder(filepath.Dir(r.path)) // it may have been deleted with the file
	}
	if r.file == nil && err == nil {
		if r.file, err = os.OpenFile(r.path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600); err == nil {
			r.size, err = r.file.Seek(0, io.SeekEnd)
		}
	}
	if err != nil {
		return err
	}
	written, err := r.file.Write(r.waiting)
	r.size += int64(written)
	return err
}
