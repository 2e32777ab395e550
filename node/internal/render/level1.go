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

// Level1 has the records from before the raise. *citylog.Logs implements it.
type Level1 interface {
	// Moved reports whether they have left the folder of the city logs.
	Moved() bool
	Gaps() []citylog.Gap
	Page(city dems.City, first, end uint64, maxBytes int) (cluster.CityLogPage, error)
}

// errFetching means that the records of level 1 are on their way from a peer.
var errFetching = errors.New("the records of level 1 are being fetched")

// beginWithLevel1 gives a new log the records of level 1, as far as they are kept and fit.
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

// level1Records returns the numbers of the records with which a log begins.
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
