package logarchive

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/stored/durable"
	"dems/internal/stored/logfile"
	"dems/internal/wait"
)

const (
	copyTimeout = time.Minute
	// The pause after a failed copy doubles from filePeriod to maxCopyPause.
	maxCopyPause = 8 * time.Second
	// progressFile holds a hash of Config.Destination, and the oldest hour that may not be completely copied there.
	progressFile = ".copying"
	// doneMark exists while no process runs, if the last one had copied everything.
	doneMark = ".copied"
)

var errCopyTimeout = errors.New("it was stopped after a minute")

// copier copies the hours that have new files, one at a time, oldest first.
type copier struct {
	config   Config
	wake     wait.Signal
	progress string               // the content of progressFile
	intact   map[fileVersion]bool // the checked files of the hour that was copied last

	mu sync.Mutex
	// waiting has an element for each hour with files that have not been copied. The value is a time before which none
	// of those files' changes happened.
	waiting map[string]time.Time
	copying []time.Time // that time for the hour that is being copied, if there is one
}

func openCopier(config Config) (*copier, error) {
	c := &copier{config: config, wake: wait.NewSignal(), waiting: make(map[string]time.Time)}
	stored, _ := os.ReadFile(filepath.Join(config.Dir, progressFile)) // without it, everything is copied again
	c.progress = string(stored)
	first, isSameDestination := strings.CutPrefix(c.progress, c.progressPrefix())
	if first > logfile.HourOf(time.Now()) { // the clock was set back, so any earlier hour may have newer files
		first = ""
	}

	isDone := os.Remove(filepath.Join(config.Dir, doneMark)) == nil

	hours, err := logfile.Hours(config.Dir)
	for _, hour := range hours {
		if !isSameDestination || hour >= first && !isDone {
			c.add(hour, time.Time{})
		}
	}
	return c, err
}

// close is called after the last file, when run has returned. Without the mark, an unreachable destination would raise
// the alarm after a restart, although nothing is waiting.
func (c *copier) close() {
	if c.config.Copy != nil && len(c.unsafeSince()) == 0 {
		_ = os.WriteFile(filepath.Join(c.config.Dir, doneMark), nil, 0o600)
	}
}

// progressPrefix is a hash, because a copy command may contain a password.
func (c *copier) progressPrefix() string {
	return cluster.DigestOf([]byte(c.config.Destination)).String() + " "
}

// add notes that hour has a file to copy, whose changes happened after since.
func (c *copier) add(hour string, since time.Time) {
	if c.config.Copy == nil {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if earlier, isWaiting := c.waiting[hour]; !isWaiting || since.Before(earlier) {
		c.waiting[hour] = since
	}
	c.wake.Set()
}

// unsafeSince returns times after which changes may not have been copied. It returns none if everything has.
func (c *copier) unsafeSince() []time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.AppendSeq(slices.Clone(c.copying), maps.Values(c.waiting))
}

// next removes the oldest hour from c.waiting, or returns "". A file that is saved during the copy adds its hour again,
// because the command may miss it.
func (c *copier) next() (hour string, since time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.copying = nil
	if len(c.waiting) == 0 {
		return "", time.Time{}
	}
	hour = slices.Min(slices.Collect(maps.Keys(c.waiting)))
	since = c.waiting[hour]
	c.copying = []time.Time{since}
	delete(c.waiting, hour)
	return hour, since
}

func (c *copier) run(ctx context.Context) {
	var failing condition.Condition
	for pause := filePeriod; ctx.Err() == nil; {
		hour, since := c.next()
		if hour == "" {
			c.wake.Wait(ctx, time.Hour)
			continue
		}

		switch err := c.copy(ctx, hour); {
		case err == nil:
			failing.Clear(c.config.Logger, "the copy command works again")
			pause = filePeriod
		case ctx.Err() == nil:
			failing.Report(c.config.Logger, slog.LevelError, "the copy command failed; retrying", "hour", hour, "error", err)
			c.add(hour, since)
			wait.For(ctx, pause)
			pause = min(2*pause, maxCopyPause)
		}
	}
}

func (c *copier) copy(ctx context.Context, hour string) error {
	dir := filepath.Join(c.config.Dir, hour)
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) { // it was pruned, and must not block the later hours
		return nil
	}

	if err := c.moveDamagedAside(dir); err != nil {
		return err
	}

	// If the progress cannot be stored, the next process just copies more hours than necessary.
	progress := c.progressPrefix() + hour
	if progress != c.progress && durable.Write(filepath.Join(c.config.Dir, progressFile), 0o600, []byte(progress)) == nil {
		c.progress = progress
	}

	ctx, cancel := context.WithTimeoutCause(ctx, copyTimeout, errCopyTimeout)
	defer cancel()
	return c.config.Copy(ctx, dir)
}
