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
	// readingLife is how long a reading of a peer's clock is carried forward by this node's monotonic
	// clock. It bounds how long a clock that was set goes unnoticed.
	readingLife = 2 * time.Second
	// clocksAgree is how far apart the bounds of a time may be for the other clocks not to matter.
	clocksAgree = 50 * time.Millisecond
	// maxDoubt is how far apart they may be for the readings to last. Wider ones come from a node that
	// was slow or away, so they last only that long themselves: it may be back.
	maxDoubt = 250 * time.Millisecond
	// stragglerTimeout is how long the other voters are waited for if a majority has answered and
	// disagrees.
	stragglerTimeout = 100 * time.Millisecond
	// farTimeout takes its place if a clock is wrong, because only the others can outvote it. A voter that
	// lets it pass is absent, and delays no further round that long.
	farTimeout = 700 * time.Millisecond
	// readTimeout bounds one round of questions.
	readTimeout = 10 * time.Second
)

var errNoClocks = errors.New("no majority of the voting members has reported the time")

// Confirm returns bounds of the present time, for holds and sales windows. It asks the voters first unless it has
// recent readings, so they are asked only while somebody needs that time.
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

// KeepFresh renews the readings before they expire if they are in use, so batches need not wait.
func (c *Clock) KeepFresh(ctx context.Context, voters []cluster.NodeID) {
	c.mu.Lock()
	due := time.Since(c.lastConfirm) < readingLife && time.Since(c.lastRound) > readingLife/2
	c.mu.Unlock()

	if due {
		c.readAll(ctx, voters, readingLife/2)
	}
}

// fromReadings returns the time by the readings of the last round, if they are still valid.
func (c *Clock) fromReadings(voters []cluster.NodeID) (cluster.Time, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	// With other voters, the readings may make a majority only together with a wrong clock.
	age := time.Since(c.lastRound)
	if age > readingLife || !slices.Equal(c.voters, voters) {
		return cluster.Time{}, false
	}

	now, ok := c.estimate(c.readings, voters, len(voters))
	return now, ok && (age <= maxDoubt || width(now) <= maxDoubt)
}

// readAll reads the clocks of the voters, unless another caller has done so since the call or at
// most a duration before it. It keeps the former readings if no majority answers.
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
	if !isExact && time.Since(began) > maxDoubt { // answers that took long say little, and the next may be quick
		maps.Copy(readings, c.gather(ctx, voters))
	}

	if _, ok := c.estimate(readings, voters, len(voters)); ok {
		c.mu.Lock()
		c.readings, c.voters, c.lastRound = readings, voters, time.Now()
		c.mu.Unlock()
	}
}

// gather asks the other voters until a majority agrees, all have answered, or the rest is too slow.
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
		hasWrongClock := width(now) > time.Since(began)+maxDoubt // slow answers do not explain the doubt

		switch {
		case !ok:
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
