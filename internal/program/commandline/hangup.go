package commandline

import (
	"context"
	"os/signal"
	"syscall"
)

// UntilHangup returns a context that ends when the terminal is closed, for commands that must clean up. A command that
// was started with nohup continues.
func UntilHangup(ctx context.Context) (context.Context, context.CancelFunc) {
	if signal.Ignored(syscall.SIGHUP) {
		return context.WithCancel(ctx)
	}
	return signal.NotifyContext(ctx, syscall.SIGHUP)
}
