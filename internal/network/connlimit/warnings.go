package connlimit

import (
	"log/slog"
	"sync"
	"time"
)

// Warnings logs what a crowd can cause thousands of times. It is safe for concurrent use.
type Warnings struct {
	Logger *slog.Logger

	mu     sync.Mutex
	logged map[string]time.Time
}

// Log logs a warning, unless the same message was logged within period.
func (w *Warnings) Log(period time.Duration, message string, attributes ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.logged[message]) < period {
		return
	}

	if w.logged == nil {
		w.logged = map[string]time.Time{}
	}
	w.logged[message] = time.Now()
	w.Logger.Warn(message, attributes...)
}
