package crash

import (
	"errors"
	"log/slog"
	"runtime/debug"
)

// ErrPanic is the error of work that has panicked. Only the log has the panic's text, which may have users' data.
var ErrPanic = errors.New("it has panicked")

// Catch calls work. If that panics, it logs the cause with the stack, and returns ErrPanic.
//
// It is for work on stored data. All servers run the same program on the same data, so one record could otherwise end
// each of them, after every start. The caller must not use what the work has left half changed.
func Catch(logger *slog.Logger, name string, work func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			logger.Error("panic: a bug in DEMS has interrupted some work; the process continues",
				"in", name, "cause", cause, "stack", string(debug.Stack()))
			err = ErrPanic
		}
	}()
	return work()
}
