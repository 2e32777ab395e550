package clock

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/peer/ask"
)

const (
	// readingLife is how long a reading of a peer's clock is extrapolated with this node's monotonic clock. It bounds
	// how long it goes unnoticed that somebody has set the peer's clock.
	readingLife = 2 * time.Second
	// clocksAgree is the width of an estimate that is precise enough not to wait for the remaining voters.
	clocksAgree = 50 * time.Millisecond
	// maxDoubt is the greatest width of an estimate whose readings are used for all of readingLife. A wider one results
	// from a peer that was slow or down, and may have recovered. Its readings therefore expire sooner, when they are
	// maxDoubt old.
	maxDoubt = 250 * time.Millisecond
	// stragglerTimeout is how long to wait for the remaining voters if a majority has responded, but the estimate is
	// wider than clocksAgree.
	stragglerTimeout = 100 * time.Millisecond
	// farTimeout replaces stragglerTimeout if one of the clocks is wrong. Only the remaining voters can outvote that
	// clock, so even distant ones are worth waiting for. A voter that does not respond within farTimeout is marked as
	// absent, and later rounds do not wait that long for it.
	farTimeout = 700 * time.Millisecond
	// readTimeout bounds one round of reading the voters' clocks.
	readTimeout = 10 * time.Second
)

var errNoClocks = errors.New("no majority of the voting members has reported the time")

// Confirm returns bounds of the current time that a majority of voters confirms, for holds and sales windows. If it has
// no recent readings, it reads the clocks first. The peers are thus asked only while that time is needed.
func (c *Clock) Confirm(ctx context.Context, voters []cluster.NodeID) (cluster.Time, error) {
	c.mu.Lock()
	c.lastConfirm = time.Now()
	c.mu.Unlock()

	now, ok := c.fromReadings(voters)
	if !ok {
		c.readAll(ctx, voters, 0)
		now, ok = c.fromReadings(voters)
	}
	if !ok {
		return cluster.Time{}, cluster.NewReplicaError(cluster.NotApplied, errNoClocks)
	}
	return now, nil
}

// KeepFresh renews the readings before they expire if Confirm has been called recently, so that batches need not wait
// for new ones.
func (c *Clock) KeepFresh(ctx context.Context, voters []cluster.NodeID) {
	c.mu.Lock()
	due := time.Since(c.lastConfirm) < readingLife && time.Since(c.lastRound) > readingLife/2
	c.mu.Unlock()

	if due {
		c.readAll(ctx, voters, readingLife/2)
	}
}

// fromReadings returns the estimate from the readings of the last round, or false if they are no longer valid.
func (c *Clock) fromReadings(voters []cluster.NodeID) (cluster.Time, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	// A round stops as soon as a majority of its voters agrees. If the voters have changed since, those readings may
	// form a majority only together with a wrong clock, so they are not used.
	age := time.Since(c.lastRound)
	if age > readingLife || !slices.Equal(c.voters, voters) {
		return cluster.Time{}, false
	}

	now, ok := c.estimate(c.readings, voters, len(voters))
	return now, ok && (age <= maxDoubt || width(now) <= maxDoubt)
}

// readAll reads the clocks of voters, and stores the readings. It does nothing if another round has ended while it
// waited for its turn, or up to recent before it was called. If no majority responds, it keeps the previous readings.
func (c *Clock) readAll(ctx context.Context, voters []cluster.NodeID, recent time.Duration) {
	called := time.Now()
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return
	}

	c.mu.Lock()
	done := c.lastRound.After(called.Add(-recent)) && slices.Equal(c.voters, voters)
	c.mu.Unlock()
	if done {
		return
	}

	began := time.Now()
	readings := c.gather(ctx, voters)
	now, ok := c.estimate(readings, voters, len(voters))
	isExact := ok && width(now) <= maxDoubt
	// A slow response gives wide bounds. The delay may be over by now, so a second round may narrow them.
	if !isExact && time.Since(began) > maxDoubt {
		maps.Copy(readings, c.gather(ctx, voters))
	}

	if _, ok := c.estimate(readings, voters, len(voters)); ok {
		c.mu.Lock()
		c.readings = readings
		c.voters = voters
		c.lastRound = time.Now()
		c.mu.Unlock()
	}
}

// gather reads the clocks of the other voters until a majority agrees, all have responded, or the rest take too long.
func (c *Clock) gather(ctx context.Context, voters []cluster.NodeID) map[cluster.NodeID]clockReading {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()

	began, readings := time.Now(), map[cluster.NodeID]clockReading{}
	mayAnswer := func(id cluster.NodeID) bool {
		_, hasAnswered := readings[id]
		return id != c.config.Self && !hasAnswered && !c.isAbsent(id)
	}

	for id, reading := range c.readOthers(ctx, voters) {
		readings[id] = reading
		now, ok := c.estimate(readings, voters, len(voters))
		// Slow responses can widen the estimate by at most the duration of this round. If it is clearly wider, the
		// clocks themselves differ.
		hasWrongClock := width(now) > time.Since(began)+maxDoubt

		switch {
		case !ok: // no majority yet
		case width(now) <= clocksAgree:
			return readings
		case hasWrongClock && slices.ContainsFunc(voters, mayAnswer):
			time.AfterFunc(farTimeout, cancel)
		default:
			time.AfterFunc(stragglerTimeout, cancel)
		}
	}
	return readings
}

// readOthers yields the readings of the other voters as they arrive, and notes which voters are absent.
func (c *Clock) readOthers(ctx context.Context, voters []cluster.NodeID) iter.Seq2[cluster.NodeID, clockReading] {
	began := time.Now()
	readOne := func(ctx context.Context, id cluster.NodeID) *clockReading {
		sent := time.Now()
		shown, err := c.config.Read(ctx, id)

		c.mu.Lock()
		defer c.mu.Unlock()
		if err == nil {
			delete(c.absent, id)
			return &clockReading{shown: shown, sent: sent, received: time.Now()}
		}
		if time.Since(began) >= farTimeout {
			c.absent[id] = true
		}
		return nil
	}

	others := slices.DeleteFunc(slices.Clone(voters), func(id cluster.NodeID) bool { return id == c.config.Self })
	return func(yield func(cluster.NodeID, clockReading) bool) {
		for id, reading := range ask.All(ctx, others, readOne) {
			if reading != nil && !yield(id, *reading) {
				return
			}
		}
	}
}

func (c *Clock) isAbsent(id cluster.NodeID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.absent[id]
}
