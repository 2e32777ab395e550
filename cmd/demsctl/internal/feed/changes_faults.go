package feed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"time"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/wait"
)

// faultPause is the pause before retrying after a local fault.
const faultPause = time.Second

// localFaults keeps a command with --post or --follow running through faults on this machine, such as a full disk.
// Otherwise, it would exit with the status for wrong usage, after which the service manager doesn't restart it.
type localFaults struct {
	log    io.Writer // may be on the disk that is full; its errors are ignored
	logged time.Time
}

// lacksToken reports whether err means that a request was not sent because there was no token. That can be temporary: a
// token file is empty if it was renewed while the disk was full.
func lacksToken(err error) bool {
	failed, ok := errors.AsType[*client.Error](err)
	return ok && failed.Code == dems.Unauthenticated && failed.Status == 0
}

// openCursor opens the --cursor file. With --post or --follow, the command runs as a service, so it waits for a disk
// fault to clear instead of failing.
func (l *localFaults) openCursor(ctx context.Context, f *changesFlags) (*cursor, error) {
	isService := f.post != "" || f.query.Follow

	place, err := openCursor(f.cursor)
	for isService && isDiskFault(err) {
		if !l.outlast(ctx, err) {
			return nil, cli.Failuref(dems.Unavailable, "The command was stopped before it could open its cursor file.")
		}
		place, err = openCursor(f.cursor)
	}
	if err != nil {
		return nil, err
	}

	if isService {
		place.retry = l.outlast
	}
	return place, nil
}

// isDiskFault reports whether err is a problem with the machine, rather than a mistake in the flags.
func isDiskFault(err error) bool {
	errno, _ := errors.AsType[syscall.Errno](err)
	return errno == syscall.ENOSPC || errno == syscall.EDQUOT || errno == syscall.EIO || errno == syscall.ENFILE
}

// outlast logs fault, at most once a minute, and then waits for faultPause. It reports false if ctx is done first.
func (l *localFaults) outlast(ctx context.Context, fault error) bool {
	if time.Since(l.logged) >= time.Minute {
		l.logged = time.Now()
		fmt.Fprintf(l.log, "demsctl: %s; trying again every %v\n", cli.Printable(strings.TrimSuffix(fault.Error(), ".")), faultPause)
	}
	return wait.For(ctx, faultPause)
}
