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

// inspectInterval is how often the files are compared with what was written. People and programs
// such as logrotate take them for ordinary logs.
const inspectInterval = time.Second

// Gap describes a city log that lacks records.
type Gap struct {
	File    string // its name in the folder of the logs
	Lasting bool   // several attempts to repair it have failed
	Lost    bool   // in the last one, every peer has answered and none had the records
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

func (r *readable) publishGap(lasting, lost bool) {
	r.gap.Store(&Gap{File: filepath.Base(r.path), Lasting: lasting, Lost: lost})
}

// inspect starts the repair of every log whose file is not as it was written.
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
			if w.seen.Size() == info.Size() && !w.seen.ModTime().Equal(info.ModTime()) {
				l.requestVerify(log)
			}
			w.seen = info
			continue
		}

		l.config.Logger.Error("a city log was changed from outside and is being repaired; never rotate these files",
			"path", w.path, "damage", damage, "records", w.end.records)
		w.damaged = true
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

// look returns the file at the log's path, and what was done to it as far as that shows without
// reading it: "" if nothing. The buffer must be empty.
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

// doubt has a whole log compared with its checkpoints in the background.
func (l *Logs) requestVerify(log *log) {
	log.needsVerify.Store(true)
	l.verifyDue.Set()
}

// verify reads the logs that are in doubt, until ctx ends.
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

// isGarbled reports whether the file has other lines than were written.
func (r *readable) isGarbled(ctx context.Context) bool {
	published := r.published.Load()
	file, err := os.Open(r.path)
	if err != nil {
		return false // inspect finds a file that is gone
	}
	defer file.Close() // only read

	intact, err := published.intact(ctx, file)
	return err == nil && intact != published.end && r.published.Load().opened == published.opened
}

// intact returns the last checkpoint up to which a file is as it was written. The end counts as one.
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

// errGarbled means that a file has other lines than were written.
var errGarbled = errors.New("the file is not as it was written")

// scanner reads the lines of a log, and compares them with every checkpoint that it passes.
type scanner struct {
	checkpoint              // behind the last line
	proven     checkpoint   // the last that the lines have matched
	ahead      []checkpoint // that are still to be passed
	end        checkpoint
	reader     *bufio.Reader
}

// scan returns a scanner that begins at the last checkpoint at or before a record.
func (v *view) scan(file io.ReaderAt, first uint64) *scanner {
	from, ahead := splitAt(v.checkpoints, first)
	rest := io.NewSectionReader(file, from.offset, v.end.offset-from.offset)
	return &scanner{
		checkpoint: from, proven: from, ahead: ahead, end: v.end, reader: bufio.NewReaderSize(rest, maxLineBytes),
	}
}

// next returns the next line, which is valid until the next call.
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
	case s.records < due.records:
	case s.checkpoint != due:
		return nil, errGarbled
	default:
		s.proven, s.ahead = due, s.ahead[min(1, len(s.ahead)):]
	}
	return line, nil
}
