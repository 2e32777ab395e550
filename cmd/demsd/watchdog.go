package main

import (
	"context"
	"log/slog"

	"github.com/coreos/go-systemd/v22/daemon"

	"dems/internal/program/condition"
	"dems/internal/wait"
)

// watchdog returns a task that notifies systemd's watchdog for as long as isAlive returns true. If the watchdog is not
// enabled, the task returns immediately.
//
// isAlive should accept any response from the server, even an error. systemd restarts a server that stops notifying it,
// and a restart cures a hang, but not overload or the loss of other nodes.
func watchdog(isAlive func(context.Context) bool) func(context.Context) {
	return func(ctx context.Context) {
		period, err := daemon.SdWatchdogEnabled(false)
		if err != nil || period == 0 {
			return
		}

		var unreachable condition.Condition

		// Two pauses and two probes take less than period, so a single probe that times out does not cause a restart.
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

// isAlive reports whether a request for the node's status returns before ctx is done, with or without an error. A
// removed node also counts as alive, because with --idle-when-removed it keeps running without listening.
func (f *nodeFlags) isAlive(ctx context.Context) bool {
	if address, err := reachable(f.listen); err == nil {
		_, _ = nodeStatus(ctx, f.pkiDir, f.ID, address)
	}
	return ctx.Err() == nil || wasRemoved(f.DataDir, f.ID)
}

// isAlive returns true, or blocks if the front end hangs, because Checks takes the same locks as requests do. It does
// not connect to the front end's port, which may be overloaded or still waiting for a certificate.
func (c checkedCore) isAlive(ctx context.Context) bool {
	c.Checks(ctx)
	return true
}
