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

// faultPause is the pause before a relay or a follower tries again after a fault of its own machine.
const faultPause = time.Second

// localFaults keeps a relay or a follower running through the faults of its own machine. Ending would give the
// status of wrong flags, after which no service manager starts it again.
type localFaults struct {
	log    io.Writer // may be on the disk that is full; its errors are ignored
	logged time.Time
}

// lacksToken reports whether a request was not sent for want of a token. A token's file is empty if it was
// renewed while the disk was full.
func lacksToken(err error) bool {
	failed, ok := errors.AsType[*client.Error](err)
	return ok && failed.Code == dems.Unauthenticated && failed.Status == 0
}

// openCursor opens the cursor. Relays and followers run as services, so they wait for a disk that is full.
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

// isDiskFault reports whether an error is the machine's, and no mistake in the flags.
func isDiskFault(err error) bool {
	errno, _ := errors.AsType[syscall.Errno](err)
	return errno == syscall.ENOSPC || errno == syscall.EDQUOT || errno == syscall.EIO || errno == syscall.ENFILE
}

// outlast logs a fault, unless it did so in the last minute, and pauses. It reports false if ctx ends first.
func (l *localFaults) outlast(ctx context.Context, fault error) bool {
	if time.Since(l.logged) >= time.Minute {
		l.logged = time.Now()
		fmt.Fprintf(l.log, "demsctl: %s; trying again every %v\n", cli.Printable(strings.TrimSuffix(fault.Error(), ".")), faultPause)
	}
	return wait.For(ctx, faultPause)
}
