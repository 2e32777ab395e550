package render

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"sort"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
	"dems/node/citylog"
	"dems/node/internal/bugs"
	"dems/node/internal/history"
	"dems/node/internal/rendered"
)

const (
	// gatherTime is the delay before new facts are written. It lets the records of many entries share one write, which
	// happens after their clients have had their responses.
	gatherTime = 100 * time.Millisecond
	// roundPause is the minimum time between two rounds if the first one was incomplete.
	roundPause = 10 * time.Millisecond
	// retryPause is the time before a log that has failed, or a segment that could not be read, is tried again.
	retryPause = 250 * time.Millisecond
	// lastRoundTimeout limits the final round, which runs while the node is stopping.
	lastRoundTimeout = time.Second
	// While more than backlogSegments segments remain to be rendered, each is followed by a pause of backlogRest times
	// its duration. Catching up on years of history thus uses only a third of one processor.
	backlogSegments = 4
	backlogRest     = 2
	// minLineBytes is a lower bound for the length of a record.
	minLineBytes = 128
)

// History provides the facts to render. *history.Store implements it.
type History interface {
	View() history.View
	Changed() wait.Signal
	Facts(ctx context.Context, of cluster.Segment) ([]byte, error)
}

// Config says what to render and where.
type Config struct {
	Dir      string // the directory of the city logs; created whenever it is missing
	Cursor   string // the path of the cursor file, which must be outside Dir
	MaxBytes int64  // the maximum size of one city's two files together
	Logged   uint64 // the last index that the node had stored when it started
	History  History
	Level1   Level1
	Cities   func() dems.Cities // returns the cities in the current state
	Ready    func() bool        // reports whether the node has caught up, which takes priority over rendering
	// Confirmed reports whether a majority has had the node's current state. Rendering waits for that, because a
	// restart repairs a wrong state, but not the lines that were written from it. If Confirmed is nil, every state
	// counts as confirmed.
	Confirmed func(context.Context) bool
	// IsDiskLow reports whether disk space is short. Rendering then pauses, to leave the space to the files that the
	// node cannot run without. It may be nil.
	IsDiskLow func() bool
	Logger    *slog.Logger
}

// Renderer writes the city logs of one node. To "render" a fact of the history is to write it as a line ("record") to
// the logs of the cities that it concerns.
type Renderer struct {
	config   Config
	rendered atomic.Uint64 // all logs have the facts up to this index

	confirmed uint64 // the version of the history that a majority is known to have had

	task   *bugs.Task // reports progress to the watchdog for hangs after each line
	cursor *cursor
	logs   map[dems.City]*log
	// number and offset say where render continues: the active logs have processed the first offset bytes of facts in
	// the segment with this number. That avoids decoding the whole open segment in every round.
	number uint64
	offset int
	line   []byte // the record of the current fact, shared by all cities that it concerns
}

// New returns a Renderer. It writes no file until the cluster has reached feature level 2.
func New(config Config) *Renderer {
	return &Renderer{
		config: config, task: new(bugs.Task), cursor: readCursor(config.Cursor), logs: make(map[dems.City]*log),
	}
}

// Path returns the path of the current log file of city.
func (r *Renderer) Path(city dems.City) string {
	return filepath.Join(r.config.Dir, city.String()+".log")
}

// Rendered returns the index of the entry up to which all logs have their records. It is safe for
// concurrent use.
func (r *Renderer) Rendered() uint64 { return r.rendered.Load() }

// Run writes new facts to the logs until ctx is done. If the logs were up to date at that point, it runs a final round
// for the last records. It skips that if the cause of ctx is citylog.ErrAbandoned, which means that the node is being
// replaced or was killed.
func (r *Renderer) Run(ctx context.Context, task *bugs.Task) {
	r.task = task
	isComplete := false
	for ctx.Err() == nil {
		wasComplete := isComplete
		isComplete = r.round(ctx)

		switch {
		case ctx.Err() != nil:
			isComplete = wasComplete // the round was interrupted, so its result says nothing
		case isComplete:
			r.config.History.Changed().Wait(ctx, time.Hour)
			wait.For(ctx, gatherTime)
		default:
			wait.For(ctx, roundPause)
			r.config.History.Changed().Wait(ctx, retryPause/5)
		}
	}
	if len(r.logs) == 0 || errors.Is(context.Cause(ctx), citylog.ErrAbandoned) {
		return
	}

	if isComplete {
		last, cancel := context.WithTimeout(context.Background(), lastRoundTimeout)
		defer cancel()
		r.round(last)
	}
	_ = r.cursor.sync() // an error matters little: a log resumes from the cursor only if its file is empty
}

// round writes all facts that the logs lack. It reports whether it completed, or has to be tried again.
func (r *Renderer) round(ctx context.Context) (isComplete bool) {
	view := r.config.History.View()
	if !view.HasBegun() {
		return true
	}
	if !r.config.Ready() || !r.config.Level1.Moved() || r.isDiskLow() {
		return false
	}
	if view.Version != r.confirmed && r.config.Confirmed != nil && !r.config.Confirmed(ctx) {
		return false
	}
	r.confirmed = view.Version

	for _, named := range r.config.Cities() {
		r.activate(ctx, r.logOf(named.City), &view)
	}

	segments := r.pending(&view)
	for i, segment := range segments {
		start := time.Now()
		if err := r.renderSealed(ctx, segment, &view); err != nil {
			wait.For(ctx, retryPause) // not logged here: the node's status reports the missing segment
			return false
		}
		if len(segments)-i > backlogSegments {
			pauseAfter(ctx, start)
		}
		if ctx.Err() != nil || r.isDiskLow() {
			return false
		}
	}
	r.render(view.Open, view.Tail)

	for _, l := range r.logs {
		if !l.isActive {
			return false
		}
	}
	r.rendered.Store(view.Version)
	return true
}

func (r *Renderer) isDiskLow() bool { return r.config.IsDiskLow != nil && r.config.IsDiskLow() }

// pauseAfter throttles long work. It sleeps in proportion to the duration of the step that began at start, and returns
// false if ctx is done.
func pauseAfter(ctx context.Context, start time.Time) bool {
	return wait.For(ctx, min(backlogRest*time.Since(start), time.Second))
}

func (r *Renderer) logOf(city dems.City) *log {
	if r.logs[city] == nil {
		r.logs[city] = &log{
			progress: r.cursor.of(city.String()), city: city, path: r.Path(city), limit: r.config.MaxBytes / 2,
			cursor: r.cursor,
		}
	}
	return r.logs[city]
}

// activate prepares an inactive log to receive facts. It finds the position at which the log's file ends, and copies
// the level-1 records if the log is new.
func (r *Renderer) activate(ctx context.Context, l *log, view *history.View) {
	if l.isActive || time.Now().Before(l.retry) {
		return
	}

	// Save the position, because resume resets Next to just after the file's last line. Next also advances past the facts
	// of other cities, so it may be far ahead of that line. Trimmed facts before it were processed, and leave no gap.
	passed := l.Next.From
	err := l.resume(max(r.config.Logged, view.Version))
	if err == nil && l.Stage != rendered.Following {
		err = r.beginWithLevel1(ctx, l, view)
	}
	if err == nil && wasTrimmed(passed, view) && wasTrimmed(l.Next.From, view) {
		r.reportTrimmed(l, view)
	}

	// This log may need facts that the others have already processed, so render starts at the beginning of the segment.
	l.isActive, r.offset = true, 0
	r.deactivateOnError(l, err)
}

// wasTrimmed reports whether the facts at position from are unavailable, because they were trimmed from the history and
// the files of their segments have been deleted.
func wasTrimmed(from dems.Position, view *history.View) bool {
	isStillOnDisk := len(view.Trimmed) > 0 && view.Trimmed[0].First.Compare(from) <= 0
	return view.FirstKept() > 1 && !view.Floor.IsZero() && from.Compare(view.Floor) <= 0 && !isStillOnDisk
}

// reportTrimmed logs that l may lack records up to view.Floor, where the trimmed history ends. The city log itself gets
// no such line, because it must contain only records. The log may in fact be complete: the trimmed facts may have
// concerned other cities, or may be recreated by replaying the Raft log.
func (r *Renderer) reportTrimmed(l *log, view *history.View) {
	if l.reported == view.Floor {
		return
	}
	l.reported = view.Floor

	logger := r.config.Logger.With("path", l.path, "after_seq", view.Floor.Index)
	if l.size == 0 {
		logger.Info("a city log may begin after its first records, because the history was trimmed")
		return
	}
	logger.Warn("a city log may have a gap: the history was trimmed before its records were written")
}

// deactivateOnError deactivates l for retryPause if err is not nil, so that one failing log does not delay the others.
func (r *Renderer) deactivateOnError(l *log, err error) {
	if err == nil {
		return
	}

	l.isActive, l.retry = false, time.Now().Add(retryPause)
	if !errors.Is(err, errFetching) && !errors.Is(err, context.Canceled) {
		l.failure.Report(r.config.Logger, slog.LevelWarn,
			"a city log cannot be written; its records will be added once it is writable again", "path", l.path, "error", err)
	}
}

// maxRecords returns an upper bound for the number of records that fit into a city's two files.
func (r *Renderer) maxRecords() uint64 { return uint64(r.config.MaxBytes/minLineBytes) + 1 }

// pending returns the sealed segments that the active logs still need, oldest first. It advances a log past old
// segments whose records would be rotated out of its files by later ones anyway.
func (r *Renderer) pending(view *history.View) []cluster.Segment {
	all := view.Sealed
	if len(view.Trimmed) > 0 {
		all = slices.Concat(view.Trimmed, all)
	}

	oldest := len(all)
	for _, l := range r.logs {
		if !l.isActive {
			continue
		}

		first := sort.Search(len(all), func(i int) bool { return all[i].Last.Compare(l.buffered.From) >= 0 })
		for i, records := len(all)-1, uint64(0); i > first; i-- {
			records += all[i].City(l.city).Records
			if records >= r.maxRecords() {
				l.skipTo(mark{From: all[i].First})
				first = i
			}
		}
		oldest = min(oldest, first)
	}
	return all[oldest:]
}

// renderSealed writes the records of a sealed segment. It skips a segment that is trimmed or lost. It returns an error
// if the segment cannot be read now, but may become available.
func (r *Renderer) renderSealed(ctx context.Context, segment cluster.Segment, view *history.View) error {
	var needing []*log
	for _, l := range r.logs {
		lacks := l.isActive && l.buffered.From.Compare(segment.Last) <= 0
		if lacks && segment.City(l.city).Records > 0 {
			needing = append(needing, l)
		}
	}

	var facts []byte
	var err error
	if len(needing) > 0 {
		facts, err = r.config.History.Facts(ctx, segment)
	}

	switch {
	case err == nil:
	case ctx.Err() != nil:
		return err
	case segment.Number < view.FirstKept(): // it was trimmed, or left out of the cluster's backup
		for _, l := range needing {
			r.reportTrimmed(l, view)
		}
	case errors.Is(err, history.ErrLost):
		r.config.Logger.Warn("the city logs are missing records, because a history segment is lost", "error", err)
	default:
		return err
	}

	r.render(segment, facts)
	return nil
}

// render writes the records for facts, the content of segment, to the active logs, and advances the logs to the
// segment's end.
func (r *Renderer) render(segment cluster.Segment, facts []byte) {
	if r.number != segment.Number || r.offset > len(facts) {
		r.number, r.offset = segment.Number, 0
	}

	r.task.Step()
	var cities [3]dems.City
	for fact, err := range cluster.Facts(facts[r.offset:]) {
		if err != nil { // only a node with a wrong state has such a segment
			r.config.Logger.Error("a history segment cannot be decoded for the city logs", "segment", segment.Number, "error", err)
			break
		}

		r.line = r.line[:0]
		for _, city := range fact.AppendCities(cities[:0]) {
			r.add(r.logs[city], fact)
		}
	}
	r.task.Rest()
	r.offset = len(facts)

	if segment.Records > 0 {
		r.finish(after(segment.Last))
	}
}

// add appends the record of fact to l, if l needs it. l may be nil. The line is formatted once, for the first log that
// needs it.
func (r *Renderer) add(l *log, fact *cluster.Fact) {
	if l == nil || !l.isActive || !l.wants(fact.ID) {
		return
	}

	if len(r.line) == 0 {
		r.line = cluster.AppendCityRecord(r.line, fact)
	}

	r.task.Rest()
	r.deactivateOnError(l, l.add(r.line, after(fact.ID)))
	r.task.Step()
}

// finish advances the active logs to next, and flushes them. It then saves the cursor. The caller has added all records
// before next.
func (r *Renderer) finish(next mark) {
	for _, l := range r.logs {
		if l.isActive {
			l.skipTo(next)
			hasLines := len(l.buffer) > 0
			r.deactivateOnError(l, l.flush())
			if hasLines && l.isActive {
				l.failure.Clear(r.config.Logger, "the city log is being written again", "path", l.path)
			}
		}
	}
	// An error is ignored. Only a log with an empty file resumes from the cursor, and the next write to such a file
	// syncs the cursor and reports the error.
	_ = r.cursor.save()
}
