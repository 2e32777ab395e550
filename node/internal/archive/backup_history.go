package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/wait"
	"dems/node/citylog"
	"dems/node/internal/history"
	"dems/quorum"
)

const (
	// historyAttempts is how many times a backup asks all nodes for a part of the history before it continues without
	// that part. historyPause is the time between two attempts.
	historyAttempts = 3
	historyPause    = 200 * time.Millisecond
	// pageTimeout bounds asking one node for a page of level-1 records.
	pageTimeout = 5 * time.Second
)

// historyCopy copies the history into a backup. A part of the history is either a sealed segment, or the records that
// one city's log got at feature level 1. historyCopy takes each part from this node if possible, and otherwise from a
// peer. It omits parts that no node supplies, because a backup of the bookings alone is better than none.
type historyCopy struct {
	from     *Archive
	askPeers func(context.Context) *quorum.View
	to       *backup.Writer
	// view shows which parts the responding members have. It is nil until the first part has been omitted. From then
	// on, parts that none of them has are skipped, so that a dead peer does not cause timeouts for every one.
	view *quorum.View
}

func (c *historyCopy) run(ctx context.Context, kept cluster.History) error {
	for _, log := range backup.Level1Logs(&kept) {
		err := c.obtain(ctx, log.City.String()+".log", func() error { return c.copyLevel1(ctx, log) })
		if err != nil {
			return err
		}
	}

	for _, sealed := range kept.Sealed {
		if err := c.copySegment(ctx, sealed); err != nil {
			return err
		}
	}
	return nil
}

func (c *historyCopy) copySegment(ctx context.Context, sealed cluster.Segment) error {
	if current := c.from.segments.View(); sealed.Number < current.FirstKept() {
		return nil // the segment has been trimmed since the backup began
	}

	var packed []byte
	err := c.obtain(ctx, cluster.SegmentGaps([]uint64{sealed.Number})[0], func() (err error) {
		packed, err = c.from.segments.Packed(ctx, sealed)
		return sourceError(err)
	})
	if err != nil {
		return err
	}
	return c.to.Segment(sealed.Number, packed)
}

// sourceError marks err as a failure to get a part, as opposed to a failure to write the backup.
func sourceError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", backup.ErrSource, err)
}

// obtain calls try until it succeeds, or until the part has to be omitted. part is the name that NodeStatus.Gaps uses
// for it. obtain returns an error only if the whole backup has to fail.
func (c *historyCopy) obtain(ctx context.Context, part string, try func() error) error {
	if c.view != nil && !c.view.AnybodyHas(part) {
		return nil
	}

	for attempt := 1; ; attempt++ {
		err := try()
		if !errors.Is(err, backup.ErrSource) {
			return err
		}

		if attempt == historyAttempts || errors.Is(err, history.ErrLost) {
			if c.view == nil {
				c.from.config.Logger.Warn("a backup is missing history that no node can supply",
					"first", part, "error", err)
				c.view = c.askPeers(ctx)
			}
			return context.Cause(ctx)
		}
		if !wait.For(ctx, historyPause) {
			return context.Cause(ctx)
		}
	}
}

// copyLevel1 copies log from the first node that has all its records, beginning with this node.
func (c *historyCopy) copyLevel1(ctx context.Context, log fsm.CityLog) error {
	err := c.to.Level1(log, pagesOf(ctx, c.from, log.City))
	ids, _ := c.from.config.Peers.Peers()
	for _, id := range ids {
		if peer := c.from.config.Peers.Peer(id); peer != nil && errors.Is(err, backup.ErrSource) {
			err = c.to.Level1(log, pagesOf(ctx, peer, log.City))
		}
	}
	return err
}

// pagesOf reads the level-1 records of city from the node from, and yields them page by page.
func pagesOf(ctx context.Context, from citylog.Source, city dems.City) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for number := uint64(0); ; {
			asking, cancel := context.WithTimeout(ctx, pageTimeout)
			page, err := from.CityLog(asking, city, number, citylog.MaxPageBytes)
			cancel()

			if err == nil && len(page.Records) == 0 || !yield(page.Records, err) || err != nil {
				return
			}
			number += uint64(bytes.Count(page.Records, []byte{'\n'}))
		}
	}
}
