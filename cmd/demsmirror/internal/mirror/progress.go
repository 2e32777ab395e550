package mirror

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"
)

const (
	// progressInterval is the least time between two lines about catching up.
	progressInterval = 2 * time.Second
	// reminderInterval is the least time between two lines about a condition that lasts.
	reminderInterval = time.Minute
	// promptCauses is the number of different causes of one outage that are reported immediately. The first is often just a
	// lost connection, and the next one says why.
	promptCauses = 3
)

// progress tells the user what the mirror is doing, without filling a log when that stays the same for days.
type progress struct {
	note func(string)

	mu           sync.Mutex
	lastProgress time.Time
	lastReminder time.Time
	failingSince time.Time // zero unless there is an outage
	causes       []string  // those of the outage that have been reported immediately
	isFollowing  bool
}

// copied reports a page that has been committed.
func (p *progress) copied(changes int, upTo instant, more bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if !p.failingSince.IsZero() {
		p.note(fmt.Sprintf("continuing after %v", time.Since(p.failingSince).Round(time.Second)))
		p.failingSince, p.lastReminder = time.Time{}, time.Time{}
	}

	if more && time.Since(p.lastProgress) >= progressInterval {
		p.lastProgress = time.Now()
		p.note(fmt.Sprintf("catching up: copied %d changes, up to %s", changes, upTo))
	}
}

func (p *progress) following() {
	p.mu.Lock()
	defer p.mu.Unlock()

	if !p.isFollowing {
		p.isFollowing = true
		p.note("the copy is up to date; waiting for new changes")
	}
}

// failed reports a failure that will be retried.
func (p *progress) failed(cause string) {
	p.waiting("the copy is not being updated, and demsmirror keeps trying: " + cause)
}

// waiting reports why the copy is falling behind. The next page that is committed reports the end of that.
func (p *progress) waiting(line string) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.failingSince.IsZero() {
		p.failingSince, p.causes = time.Now(), nil
	}
	if len(p.causes) < promptCauses && !slices.Contains(p.causes, line) {
		p.causes, p.lastReminder = append(p.causes, line), time.Time{}
	}
	p.repeatedlyLocked(line)
}

func (p *progress) repeatedly(line string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.repeatedlyLocked(line)
}

func (p *progress) repeatedlyLocked(line string) {
	if time.Since(p.lastReminder) >= reminderInterval {
		p.lastReminder = time.Now()
		p.note(line)
	}
}

// clientLogger returns the client's logger. The client retries by itself while it follows the feed, and only logs the failures.
func (p *progress) clientLogger() *slog.Logger { return slog.New(clientLog{slog.DiscardHandler, p}) }

type clientLog struct {
	slog.Handler
	progress *progress
}

func (l clientLog) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }

func (l clientLog) Handle(_ context.Context, record slog.Record) error {
	for attribute := range record.Attrs {
		if attribute.Key == "error" {
			l.progress.failed(attribute.Value.String())
		}
	}
	return nil
}
