// Package startcheck finds out whether a running server could start again. A server that keeps using what it has
// loaded would otherwise fail at its next restart, which may be months after the mistake, and on all machines at once.
//
// The package owns the results of the last checks, and logs them. The caller runs Watch.Run.
package startcheck

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/stored/owner"
)

const (
	// Interval is how often the checks are repeated.
	Interval = time.Minute
	// retryInterval replaces it while a check fails, so that an operator soon sees whether a repair has worked.
	retryInterval = 5 * time.Second
)

// Check is one step of a server's start.
type Check struct {
	// Files says what the step loads, such as "tokens*.pub in --pki-dir". Anybody may see it, so it contains no path.
	Files string
	// Load runs the same code as the server does at startup, and discards the result. It must create, lock and repair
	// nothing.
	Load func() error
}

// Watch repeats checks. Its methods are safe for concurrent use. A nil Watch has no problems.
type Watch struct {
	logger *slog.Logger
	checks []Check
	failed atomic.Pointer[string] // the Files of the checks that have failed last; nil if none has
}

// New returns a Watch for checks that have just passed.
func New(logger *slog.Logger, checks ...Check) *Watch { return &Watch{logger: logger, checks: checks} }

// Run repeats the checks until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	failing := make([]condition.Condition, len(w.checks))
	for pause := Interval; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}

		var failed []string
		for i, check := range w.checks {
			err := check.Load()
			if err == nil {
				failing[i].Clear(w.logger, "files that are needed for a restart can be loaded again", "files", check.Files)
				continue
			}

			failed = append(failed, check.Files)
			failing[i].Report(w.logger, slog.LevelError, "a file that this process needs is no longer usable, so it "+
				"would fail at its next start; repair the file before you restart it", "files", check.Files, "error", owner.Explain(err))
		}

		if len(failed) == 0 {
			pause = Interval
			w.failed.Store(nil)
		} else {
			pause = retryInterval
			w.failed.Store(new(strings.Join(failed, ", nor ")))
		}
	}
}

// Problems returns at most one problem. The errors are only in the log, because they contain paths.
func (w *Watch) Problems() []cluster.Problem {
	if w == nil {
		return nil
	}
	failed := w.failed.Load()
	if failed == nil {
		return nil
	}
	return []cluster.Problem{cluster.Problemf(cluster.CannotRestart, "It would fail at its next start, because it cannot "+
		"load %s. Its log shows the file and the error. Repair that file before you restart it or its server.", *failed)}
}
