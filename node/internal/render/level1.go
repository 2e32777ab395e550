package render

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/node/citylog"
	"dems/node/internal/history"
	"dems/node/internal/rendered"
)

// Level1 provides the city log records that were written at feature level 1, before the cluster had a history.
// *citylog.Logs implements it.
type Level1 interface {
	// Moved reports whether their files have been moved out of the city logs' directory, which frees the file names.
	Moved() bool
	Gaps() []citylog.Gap
	Page(city dems.City, first, end uint64, maxBytes int) (cluster.CityLogPage, error)
}

// errFetching means that this node lacks level-1 records, and is still fetching them from a peer.
var errFetching = errors.New("the records of level 1 are being fetched")

// beginWithLevel1 starts the new log l with its city's level-1 records, as far as they still exist and fit into the
// files. If an earlier copy was interrupted, it starts again.
func (r *Renderer) beginWithLevel1(ctx context.Context, l *log, view *history.View) error {
	first, end, err := r.level1Records(l.city, view)
	if err != nil {
		return err
	}

	if first < end || l.Stage == rendered.Copying {
		l.Stage = rendered.Copying
		if err := errors.Join(r.cursor.sync(), l.clear()); err != nil {
			return err
		}
		if err := r.copyLevel1(ctx, l, first, end); err != nil {
			return err
		}
	}

	l.Stage = rendered.Following
	return nil
}

// level1Records returns the range of level-1 records, from first up to end-1, that the log of city begins with. It
// leaves out the oldest ones if later records would rotate them out of the files anyway. The range is empty if the
// records were trimmed or are lost.
func (r *Renderer) level1Records(city dems.City, view *history.View) (first, end uint64, err error) {
	at := slices.IndexFunc(view.Level1, func(kept cluster.Level1Log) bool { return kept.City == city })
	if at < 0 || view.Level1[at].Gone {
		return 0, 0, nil
	}

	later := view.Open.City(city).Records
	for _, segment := range view.Sealed {
		later += segment.City(city).Records
	}
	end = view.Level1[at].Records
	first = end - min(end, r.maxRecords()-min(r.maxRecords(), later))

	for _, gap := range r.config.Level1.Gaps() {
		switch {
		case first == end || gap.File != city.String()+".log":
		case gap.Lost:
			return 0, 0, nil
		default:
			return 0, 0, errFetching
		}
	}
	return first, end, nil
}

// copyLevel1 writes the level-1 records from next up to end-1 to l, and syncs the file.
func (r *Renderer) copyLevel1(ctx context.Context, l *log, next, end uint64) error {
	for next < end {
		start := time.Now()
		page, err := r.config.Level1.Page(l.city, next, end, citylog.MaxPageBytes)
		if err != nil || len(page.Records) == 0 {
			return fmt.Errorf("%w: record %d: %v", errFetching, next, err)
		}

		for line := range bytes.Lines(page.Records) {
			if err := l.add(line, mark{}); err != nil {
				return err
			}
			next++
		}
		if next < end && !pauseAfter(ctx, start) {
			return ctx.Err()
		}
	}
	return l.sync()
}
