package main

import (
	"context"
	"log/slog"

	"github.com/coreos/go-systemd/v22/daemon"

	"dems/internal/program/condition"
	"dems/internal/wait"
)

// watchdog returns a task that tells systemd's watchdog that the server is alive, as long as a probe says so.
// A probe passes whatever the server answers: a restart cures a hang, but neither overload nor the loss of peers.
// Without a watchdog, the task ends at once.
func watchdog(isAlive func(context.Context) bool) func(context.Context) {
	return func(ctx context.Context) {
		period, err := daemon.SdWatchdogEnabled(false)
		if err != nil || period == 0 {
			return
		}

		var unreachable condition.Condition

		// One probe may time out, and the next one still comes in time.
		for wait.For(ctx, period/8) {
			probe, cancel := context.WithTimeout(ctx, period/3)
			alive := isAlive(probe)
			cancel()
			if !alive {
				continue
			}

			if _, err := daemon.SdNotify(false, daemon.SdNotifyWatchdog); err != nil {
				unreachable.Report(slog.Default(), slog.LevelWarn, "systemd's watchdog cannot be reached, so systemd may "+
					"restart this process", "error", err)
			} else {
				unreachable.Clear(slog.Default(), "systemd's watchdog can be reached again")
			}
		}
	}
}

// isAlive reports whether a call for the node's status ends in time. A removed node idles without a port.
func (f *nodeFlags) isAlive(ctx context.Context) bool {
	if address, err := reachable(f.listen); err == nil {
		_, _ = nodeStatus(ctx, f.pkiDir, f.ID, address)
	}
	return ctx.Err() == nil || wasRemoved(f.DataDir, f.ID)
}

// isAlive returns unless the front end hangs: its checks need the locks that requests need. It does not use the port,
// which may be busy with a rush or wait for a certificate.
func (c checkedCore) isAlive(ctx context.Context) bool {
	c.Checks(ctx)
	return true
}
