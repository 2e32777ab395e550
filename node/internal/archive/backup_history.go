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
	// historyAttempts is how often a backup asks all nodes for a part of the history before it goes on
	// without it, and historyPause the time between two attempts.
	historyAttempts = 3
	historyPause    = 200 * time.Millisecond
	// pageTimeout bounds asking one node for a page of level-1 records.
	pageTimeout = 5 * time.Second
)

// historyCopy copies the history into a backup, each part from this node or else from a peer. It leaves
// out what no node supplies: a backup with the bookings is better than none.
type historyCopy struct {
	from     *Archive
	askPeers func(context.Context) *quorum.View
	to       *backup.Writer
	// view is nil until a part was left out. It then spares the wait for a dead peer with every further one.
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
		return nil // a trim has overtaken the backup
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

func sourceError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", backup.ErrSource, err)
}

// obtain tries to get a part, which is named as in NodeStatus.Gaps. It returns an error only if the
// backup cannot go on.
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

// copyLevel1 copies a log from the first node that has it whole.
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

// pagesOf yields the level-1 records that a node has of a city.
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
