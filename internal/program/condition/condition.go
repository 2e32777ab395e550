// Package condition logs what lasts or recurs without flooding the log. A condition is logged when it begins, at most
// once a minute while it lasts, and when it ends. The package starts no goroutine: lines are written only during calls,
// so the owner of a condition reports its state at every check or attempt, and not just when it changes.
package condition

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Interval is the shortest time between two lines about a condition that has not changed.
	Interval = time.Minute
	// burst is how many beginnings in quick succession are all logged. After that, the condition is flapping, and one
	// beginning is logged per Interval.
	burst = 3
)

// A Condition is something that is wrong for a while, such as a full disk. The zero value is ready to use, and is safe
// for concurrent use.
//
// Lines get two more keys. "duration" is how long the condition has lasted, and is omitted if it has just begun.
// "unlogged" is how often it occurred without a line since the previous one, and is omitted if zero.
type Condition struct {
	// Grace is how long the condition must last before it is logged. A shorter one leaves no line at all.
	Grace time.Duration

	// isActive is false while Clear has nothing to do, so that it costs no lock on a hot path.
	isActive atomic.Bool

	mu       sync.Mutex
	since    time.Time     // when it began; zero while it does not hold
	isLogged bool          // there is a line about it since then
	loggedAt time.Time     // of the last line that Report or Occur wrote
	paidAt   time.Time     // each logged beginning moves this on by Interval; see mayBeginLocked
	unlogged int           // occurrences without a line
	lasted   time.Duration // the length of the last occurrence
}

// Report notes that the condition holds, and logs message if a line is due. It reports whether it logged.
func (c *Condition) Report(logger *slog.Logger, level slog.Level, message string, attributes ...any) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	now := time.Now()
	var lasted time.Duration
	if c.since.IsZero() {
		c.since = now
		c.isActive.Store(true)
	} else {
		lasted = now.Sub(c.since)
	}

	switch {
	case lasted < c.Grace:
		return false
	case c.isLogged && now.Sub(c.loggedAt) < Interval:
		return false
	case !c.isLogged && !c.mayBeginLocked(now):
		return false
	}

	c.isLogged = true
	c.loggedAt = now
	if lasted > 0 {
		attributes = withDuration(attributes, lasted)
	}
	c.writeLocked(logger, level, message, attributes)
	return true
}

// Clear notes that the condition does not hold. If that ends a condition that was logged, Clear logs message at info
// level with the duration. It reports whether it logged.
func (c *Condition) Clear(logger *slog.Logger, message string, attributes ...any) bool {
	return c.ClearAfter(0, logger, message, attributes...)
}

// ClearAfter is Clear for an owner that notices the beginning or the end late, and knows how long the condition has
// really lasted. If length is 0, the time since the first Report is logged.
func (c *Condition) ClearAfter(length time.Duration, logger *slog.Logger, message string, attributes ...any) bool {
	if !c.isActive.Load() {
		return false
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	now := time.Now()
	wasLogged := c.isLogged
	if !c.since.IsZero() {
		if lasted := now.Sub(c.since); lasted >= c.Grace {
			c.lasted = cmp.Or(length, lasted)
			if !wasLogged {
				c.unlogged++
			}
		}
		c.since = time.Time{}
		c.isLogged = false
	}

	// If the flapping has stopped, no later beginning would mention the occurrences that had no line.
	isDue := wasLogged || c.unlogged > 0 && now.Sub(c.loggedAt) >= 2*Interval
	if isDue {
		c.writeLocked(logger, slog.LevelInfo, message, withDuration(attributes, c.lasted))
	}
	c.isActive.Store(c.unlogged > 0)
	return isDue
}

// Occur logs something that recurs and has no end that anybody observes, such as a rejected connection. It logs at most
// once per Interval, and reports whether it did. Use either Occur, or Report and Clear, on one Condition.
func (c *Condition) Occur(logger *slog.Logger, level slog.Level, message string, attributes ...any) bool {
	return c.OccurEvery(Interval, logger, level, message, attributes...)
}

// OccurEvery is like Occur, but logs at most once per period.
func (c *Condition) OccurEvery(period time.Duration, logger *slog.Logger, level slog.Level, message string, attributes ...any) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	now := time.Now()
	if !c.loggedAt.IsZero() && now.Sub(c.loggedAt) < period {
		c.unlogged++
		return false
	}

	c.loggedAt = now
	c.writeLocked(logger, level, message, attributes)
	return true
}

// mayBeginLocked reports whether a beginning may be logged now, and if so counts it. This is a token bucket that holds
// burst tokens and gains one per Interval. paidAt is the time at which it is full again.
func (c *Condition) mayBeginLocked(now time.Time) bool {
	if c.paidAt.Before(now) {
		c.paidAt = now
	}
	if c.paidAt.Sub(now) > (burst-1)*Interval {
		return false
	}

	c.paidAt = c.paidAt.Add(Interval)
	return true
}

// writeLocked logs a line. It does so under the lock, so that an end never precedes its beginning in the log.
func (c *Condition) writeLocked(logger *slog.Logger, level slog.Level, message string, attributes []any) {
	if c.unlogged > 0 {
		attributes = append(slices.Clip(attributes), "unlogged", c.unlogged)
		c.unlogged = 0
	}
	logger.Log(context.Background(), level, message, attributes...)
}

func withDuration(attributes []any, lasted time.Duration) []any {
	precision := time.Millisecond
	if lasted >= 10*time.Second {
		precision = time.Second
	}
	return append(slices.Clip(attributes), "duration", lasted.Round(precision))
}
