package citylog

import (
	"bufio"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// inspectInterval is how often the files are checked for changes from outside. People, and programs such as logrotate,
// mistake them for ordinary logs and rotate or truncate them.
const inspectInterval = time.Second

// Gap describes a city log that lacks records.
type Gap struct {
	File    string // the file's name, without its directory
	Lasting bool   // several attempts to repair it have failed
	Lost    bool   // in the last attempt, every peer responded, and none had the records
}

// Gaps returns the logs that lack records. It is safe for concurrent use.
func (l *Logs) Gaps() (gaps []Gap) {
	for _, log := range l.all() {
		if gap := log.gap.Load(); gap != nil {
			gaps = append(gaps, *gap)
		}
	}
	return gaps
}

// publishGap makes Gaps report this log. The parameters become the fields of the Gap.
func (r *readable) publishGap(lasting, lost bool) {
	r.gap.Store(&Gap{File: filepath.Base(r.path), Lasting: lasting, Lost: lost})
}

// inspect starts a repair of every log whose file was changed from outside.
func (l *Logs) inspect(ctx context.Context) error {
	for _, log := range l.all() {
		w := log.writer
		if w == nil {
			continue
		}
		if err := w.flush(); err != nil {
			return err
		}

		info, damage := w.statPath()
		if log.garbled.Swap(false) && damage == "" {
			damage = "overwritten"
		}
		if damage == "" {
			// The file was modified although its size is the same, so it may have been edited in place. Only reading it
			// can tell.
			if w.seen.Size() == info.Size() && !w.seen.ModTime().Equal(info.ModTime()) {
				l.requestVerify(log)
			}
			w.seen = info
			continue
		}

		l.config.Logger.Error("a city log was changed from outside and is being repaired; never rotate these files",
			"path", w.path, "damage", damage, "records", w.end.records)
		w.damaged = true
		// The repaired log must reach the position (the number of records and their running hash) from which Append
		// continues. That is the end of the log, unless Raft is still replaying records that the log already had.
		reached := w.end.position
		if log.replay != nil {
			reached = log.replay.position
		}
		if err := l.startFetching(ctx, log, &reached); err != nil {
			return err
		}
	}
	return nil
}

// statPath returns information on the file that is now at the log's path. damage describes how that file was changed
// from outside, as far as its identity and size show, or is "". w.buffer must be empty, because the expected size
// includes it.
func (w *writer) statPath() (info fs.FileInfo, damage string) {
	info, err := os.Stat(w.path)
	switch {
	case err != nil:
		return nil, "deleted or renamed"
	case !os.SameFile(info, w.opened):
		return info, "replaced"
	case info.Size() < w.end.offset:
		return info, "truncated"
	case info.Size() > w.end.offset:
		return info, "extended"
	}
	return info, ""
}

// requestVerify asks verify to compare the whole of log with its checkpoints in the background.
func (l *Logs) requestVerify(log *log) {
	log.needsVerify.Store(true)
	l.verifyDue.Set()
}

// verify reads the logs for which requestVerify was called, until ctx ends. It marks those that are garbled, so that
// the next inspect repairs them.
func (l *Logs) verify(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.verifyDue:
		}

		for _, log := range l.all() {
			if log.needsVerify.Swap(false) && log.isGarbled(ctx) {
				log.garbled.Store(true)
			}
		}
	}
}

// isGarbled reports whether the file's content differs from what was written.
func (r *readable) isGarbled(ctx context.Context) bool {
	published := r.published.Load()
	file, err := os.Open(r.path)
	if err != nil {
		return false // inspect finds a file that is gone
	}
	defer file.Close() // only read

	intact, err := published.intact(ctx, file)
	// If the file was reopened meanwhile, as a repair does, published may describe a different file.
	return err == nil && intact != published.end && r.published.Load().opened == published.opened
}

// intact returns the last checkpoint up to which file matches what was written. v describes what was written, so the
// result is v.end if all of it matches. A checkpoint has an offset in the file, and the number and running hash of the
// records before that offset.
func (v *view) intact(ctx context.Context, file io.ReaderAt) (intact checkpoint, err error) {
	for lines := v.scan(file, 0); lines.records < v.end.records && ctx.Err() == nil; {
		_, err := lines.next()
		if errors.Is(err, errGarbled) {
			break
		}
		if err != nil {
			return checkpoint{}, err
		}
		intact = lines.proven
	}
	return intact, ctx.Err()
}

// errGarbled means that a file's content differs from what was written.
var errGarbled = errors.New("the file is not as it was written")

// scanner reads the lines of a log, and compares them with every checkpoint that it passes.
type scanner struct {
	checkpoint              // the position and offset after the last line read
	proven     checkpoint   // the last checkpoint that the lines have matched
	ahead      []checkpoint // the checkpoints that are still to be passed
	end        checkpoint   // the end of the log, which is checked like a checkpoint
	reader     *bufio.Reader
}

// scan returns a scanner for file that starts at the last checkpoint at or before record number first.
func (v *view) scan(file io.ReaderAt, first uint64) *scanner {
	from, ahead := splitAt(v.checkpoints, first)
	rest := io.NewSectionReader(file, from.offset, v.end.offset-from.offset)
	return &scanner{
		checkpoint: from, proven: from, ahead: ahead, end: v.end, reader: bufio.NewReaderSize(rest, maxLineBytes),
	}
}

// next returns the next line, which is valid until the next call. It returns errGarbled if the file ends early, or if
// the lines so far don't match a checkpoint.
func (s *scanner) next() ([]byte, error) {
	line, err := s.reader.ReadSlice('\n')
	if err == io.EOF || err == bufio.ErrBufferFull {
		err = errGarbled
	}
	if err != nil {
		return nil, err
	}
	s.checkpoint = s.after(line)

	due := s.end
	if len(s.ahead) > 0 {
		due = s.ahead[0]
	}
	switch {
	case s.records < due.records: // the next checkpoint is not reached yet
	case s.checkpoint != due:
		return nil, errGarbled
	default:
		s.proven, s.ahead = due, s.ahead[min(1, len(s.ahead)):]
	}
	return line, nil
}
