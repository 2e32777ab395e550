// Package clock estimates the time that a majority of the voters' clocks shows, so that a node with a wrong clock works
// like any other. It offers that time in two forms:
//
//   - Confirm returns a lower and an upper bound in milliseconds, for holds and sales windows. It needs recent readings
//     of the peers' clocks, and fails without a majority.
//   - Now returns the node's own clock, corrected by whole minutes, for stamping entries and checking tokens. It never
//     waits or fails. Compare updates the correction, and keeps the last one while too few voters respond.
//
// In addition, Survey finds out whether the node's own clock is wrong, so that the node can report that as a problem.
//
// The package owns the readings and the correction. It never sets the system clock, and never decides what is due. No
// goroutine of the package outlives a call.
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

// Config gives a Clock access to the nodes' clocks.
type Config struct {
	Self   cluster.NodeID
	Own    func() time.Time                                         // this node's wall clock
	Read   func(context.Context, cluster.NodeID) (time.Time, error) // asks a peer for its wall clock
	Logger *slog.Logger
}

// Clock is the voters' time as one node knows it. Its methods are safe for concurrent use.
type Clock struct {
	config    Config
	behind    atomic.Int64  // the correction: how far this node's clock is behind, as a time.Duration
	doubt     atomic.Int64  // see Doubt
	agreed    atomic.Bool   // the last Compare has determined the correction; if not, Survey tries to
	turn      chan struct{} // a lock that lets only one readAll run at a time
	surveyDue wait.Signal   // wakes Survey
	problem   atomic.Pointer[cluster.Problem]

	mu          sync.Mutex
	readings    map[cluster.NodeID]clockReading // from the last successful round of readAll
	absent      map[cluster.NodeID]bool         // peers that missed farTimeout, and have not responded since
	voters      []cluster.NodeID                // the voters at the time of that round
	lastRound   time.Time                       // when that round ended
	lastConfirm time.Time                       // when Confirm was last called
}

// clockReading is the time that a peer's clock showed at some moment between sent and received.
type clockReading struct {
	shown          time.Time // truncated to milliseconds
	sent, received time.Time // by this node's monotonic clock
}

// New returns a Clock without a correction.
func New(config Config) *Clock {
	return &Clock{
		config: config, turn: make(chan struct{}, 1), surveyDue: wait.NewSignal(), absent: map[cluster.NodeID]bool{},
	}
}

// estimate returns the bounds of the current time that a majority confirms, or false if too few clocks are known.
// voters is the total number of voters. Only the clocks of the nodes in counted are used: this node's own is read
// directly, and a peer's is its entry in readings plus the time that has passed since.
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

// width returns the distance between the bounds of t, which is how uncertain t is.
func width(t cluster.Time) time.Duration { return t.AtMost.Sub(t.AtLeast) }
