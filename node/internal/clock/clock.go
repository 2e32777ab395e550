// Package clock estimates the time that a majority of the voters' clocks shows, so a node with a wrong clock works
// like any other. One estimate serves two uses:
//
//   - Confirm gives bounds in milliseconds, for holds and sales windows. It needs recent readings, and fails without
//     a majority.
//   - Now corrects the node's own clock by whole minutes, for entries and tokens. It never waits or fails, and keeps
//     the last correction while too few voters answer.
//
// Survey finds out whether the node's own clock is wrong.
//
// The package owns the readings and the correction. It never sets a clock, and never decides what is due. Its
// goroutines have ended when a call returns.
package clock

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/quorum"
)

// Config says which clocks to go by.
type Config struct {
	Self   cluster.NodeID
	Own    func() time.Time                                         // this node's wall clock
	Read   func(context.Context, cluster.NodeID) (time.Time, error) // a peer's; Compare does not call it
	Logger *slog.Logger
}

// Clock is the voters' time as one node knows it. Its methods are safe for concurrent use.
type Clock struct {
	config    Config
	behind    atomic.Int64  // how far this node's clock is behind, a time.Duration
	doubt     atomic.Int64  // how much further it may be behind while no majority agrees
	agreed    atomic.Bool   // the last Compare has found the correction; else Survey tries
	turn      chan struct{} // full while the voters are asked
	surveyDue wait.Signal   // for Survey
	problem   atomic.Pointer[cluster.Problem]

	mu          sync.Mutex
	readings    map[cluster.NodeID]clockReading
	absent      map[cluster.NodeID]bool // peers that have let farTimeout pass, and not answered since
	voters      []cluster.NodeID        // of the last round; it stops at a majority of these
	lastRound   time.Time               // when the last round ended
	lastConfirm time.Time               // when Confirm was last called
}

// clockReading is what a peer's clock showed at some moment between two readings of the monotonic clock.
type clockReading struct {
	shown          time.Time // cut to milliseconds
	sent, received time.Time
}

// New returns a clock that goes by this node's own until it learns better.
func New(config Config) *Clock {
	return &Clock{
		config: config, turn: make(chan struct{}, 1), surveyDue: wait.NewSignal(), absent: map[cluster.NodeID]bool{},
	}
}

// estimate returns the bounds of the present time that a majority of a number of voters confirms. It counts the
// clocks of some nodes: this node's own, and of the others what they have shown.
func (c *Clock) estimate(
	readings map[cluster.NodeID]clockReading, counted []cluster.NodeID, voters int,
) (cluster.Time, bool) {
	now, own := time.Now(), c.config.Own().Round(0)

	clocks := make([]cluster.Time, 0, len(counted))
	for _, id := range counted {
		reading, found := readings[id]
		switch {
		case id == c.config.Self:
			clocks = append(clocks, cluster.Time{AtLeast: own, AtMost: own})
		case found:
			clocks = append(clocks, cluster.Time{
				AtLeast: reading.shown.Add(now.Sub(reading.received)),
				AtMost:  reading.shown.Add(now.Sub(reading.sent) + time.Millisecond),
			})
		}
	}
	return quorum.ConfirmTime(clocks, voters)
}

func width(t cluster.Time) time.Duration { return t.AtMost.Sub(t.AtLeast) }
