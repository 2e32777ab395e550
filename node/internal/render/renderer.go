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
	// gatherTime lets the records of many entries share one write, after their clients have the answers.
	gatherTime = 100 * time.Millisecond
	// roundPause is the least time between two rounds while a log lacks something.
	roundPause = 10 * time.Millisecond
	// retryPause is the time after which a log that lacks something is tried again.
	retryPause = 250 * time.Millisecond
	// lastRoundTimeout bounds the rendering while the node stops.
	lastRoundTimeout = time.Second
	// With more than backlogSegments to go, each is followed by a pause of backlogRest times its
	// duration. So years of history take a third of one processor.
	backlogSegments = 4
	backlogRest     = 2
	// minLineBytes is less than any record has.
	minLineBytes = 128
)

// History has the facts. *history.Store implements it.
type History interface {
	View() history.View
	Changed() wait.Signal
	Facts(ctx context.Context, of cluster.Segment) ([]byte, error)
}

// Config says what to render and where.
type Config struct {
	Dir      string // of the logs; made whenever it is not there
	Cursor   string // a file outside Dir
	MaxBytes int64  // of the files of one city together
	Logged   uint64 // the last index that the node had stored at its start
	History  History
	Level1   Level1
	Cities   func() dems.Cities // of the present state
	Ready    func() bool        // reports whether the node has caught up, which is more urgent
	// Confirmed reports whether a majority has had the node's present state. A restart repairs a wrong
	// state, but not the lines that it gave. Nil: every state counts as confirmed.
	Confirmed func(context.Context) bool
	// IsDiskLow reports whether the logs have to wait, and leave the disk to what the node cannot do without. Nil: never.
	IsDiskLow func() bool
	Logger    *slog.Logger
}

// Renderer writes the city logs of one node.
type Renderer struct {
	config   Config
	rendered atomic.Uint64 // all logs have the facts up to this index

	confirmed uint64 // the version of the history that a majority is known to have had

	task   *bugs.Task // has a step for each fact
	cursor *cursor
	logs   map[dems.City]*log
	// The active logs have passed the first offset bytes of the segment with this number.
	number uint64
	offset int
	line   []byte
}

// New returns a renderer, which touches no file before the level is 2.
func New(config Config) *Renderer {
	return &Renderer{
		config: config, task: new(bugs.Task), cursor: readCursor(config.Cursor), logs: make(map[dems.City]*log),
	}
}

// Path returns the present file of a city's log.
func (r *Renderer) Path(city dems.City) string {
	return filepath.Join(r.config.Dir, city.String()+".log")
}

// Rendered returns the index of the entry up to which all logs have their records. It is safe for
// concurrent use.
func (r *Renderer) Rendered() uint64 { return r.rendered.Load() }

// Run follows the history until ctx ends. Logs that were up to date then get the last records, unless
// the cause is citylog.ErrAbandoned.
func (r *Renderer) Run(ctx context.Context, task *bugs.Task) {
	r.task = task
	isComplete := false
	for ctx.Err() == nil {
		wasComplete := isComplete
		isComplete = r.round(ctx)

		switch {
		case ctx.Err() != nil:
			isComplete = wasComplete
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
	_ = r.cursor.sync() // it counts only for logs that are empty
}

// round renders what is new. It reports whether nothing is left to try again.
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
			wait.For(ctx, retryPause) // the node reports the segment as a problem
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

// pauseAfter pauses after a piece of a long work. It reports whether ctx is still alive.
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

// activate has a log follow the history from where its files are.
func (r *Renderer) activate(ctx context.Context, l *log, view *history.View) {
	if l.isActive || time.Now().Before(l.retry) {
		return
	}

	passed := l.Next.From // the cursor may be further than the last line of a quiet city
	err := l.resume(max(r.config.Logged, view.Version))
	if err == nil && l.Stage != rendered.Following {
		err = r.beginWithLevel1(ctx, l, view)
	}
	if err == nil && wasTrimmed(passed, view) && wasTrimmed(l.Next.From, view) {
		r.reportTrimmed(l, view)
	}

	l.isActive, r.offset = true, 0
	r.deactivateOnError(l, err)
}

// wasTrimmed reports whether changes from a position on are trimmed, and in no segment that the node still knows.
func wasTrimmed(from dems.Position, view *history.View) bool {
	isStillOnDisk := len(view.Trimmed) > 0 && view.Trimmed[0].First.Compare(from) <= 0
	return view.FirstKept() > 1 && !view.Floor.IsZero() && from.Compare(view.Floor) <= 0 && !isStillOnDisk
}

// reportTrimmed says from where on a log is whole. Its file has no line for that, so that it has only records.
// It may be whole before that, too: the trimmed changes may be of other cities, or come again from Raft's log.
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

// deactivateOnError takes a log out after an error, so that it holds up no other one.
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

// maxRecords returns a number of records that is more than the files of a city hold.
func (r *Renderer) maxRecords() uint64 { return uint64(r.config.MaxBytes/minLineBytes) + 1 }

// pending returns the sealed segments that active logs need. A log skips what later records would
// push out of its files.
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

// renderSealed renders a sealed segment. It passes over one that will never be there again.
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

// render gives the active logs their records of a segment, and moves them behind it.
func (r *Renderer) render(segment cluster.Segment, facts []byte) {
	if r.number != segment.Number || r.offset > len(facts) {
		r.number, r.offset = segment.Number, 0
	}

	r.task.Step()
	var cities [3]dems.City
	for fact, err := range cluster.Facts(facts[r.offset:]) {
		if err != nil { // only the state of a wrong node has such bytes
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

// add gives a log the record of a fact, if it lacks it. The first log that does renders the line.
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

// finish writes the buffers of the active logs, which have all records before a mark, and then the cursor.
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
	_ = r.cursor.save() // it counts only for logs that are empty, and their next write reports the error
}
