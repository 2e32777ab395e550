package connlimit

import (
	"log/slog"
	"time"

	"dems/internal/program/condition"
)

// Warnings logs what a crowd can cause thousands of times. It is safe for concurrent use.
type Warnings struct {
	Logger *slog.Logger

	byMessage condition.Set[string]
}

// Log logs a warning, unless the same message was logged within period.
func (w *Warnings) Log(period time.Duration, message string, attributes ...any) {
	w.byMessage.Of(message).OccurEvery(period, w.Logger, slog.LevelWarn, message, attributes...)
}
