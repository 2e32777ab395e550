package cli

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"dems"
	"dems/client"
)

// The exit statuses.
const (
	ExitDone = 0
	// ExitRefused means that the request was rejected, because of a booking rule, the token or something that doesn't
	// exist. It also means that a drill or a check did not pass.
	ExitRefused       = 1
	ExitUsage         = 2 // wrong usage, or an I/O error on a file, the user log or standard output
	ExitUnavailable   = 3 // definitely not applied, or no result has a majority: retry later
	ExitIndeterminate = 4 // it may have been applied: retry with the same idempotency key
)

// ExitStatus returns the exit status for err, and is the only place where that is decided. Anything other than a
// *client.Error or a *VerdictError, such as an error from cobra, counts as wrong usage.
func ExitStatus(err error) int {
	if err == nil {
		return ExitDone
	}
	if _, ok := errors.AsType[*VerdictError](err); ok {
		return ExitRefused
	}
	failed, ok := errors.AsType[*client.Error](err)
	if !ok {
		return ExitUsage
	}
	switch failed.Code {
	case dems.Unauthenticated:
		if failed.Status != 0 { // a front end rejected the request; otherwise, the client had no credentials to send
			return ExitRefused
		}
		return ExitUsage
	case dems.MalformedRequest, dems.InvalidUserID, dems.InvalidEventID, dems.InvalidEventType, dems.InvalidCapacity,
		dems.InvalidIdempotencyKey:
		return ExitUsage
	case dems.RateLimited, dems.Unavailable, dems.NoMajority:
		return ExitUnavailable
	case dems.Indeterminate, dems.Internal:
		return ExitIndeterminate
	case client.Refused:
		if failed.Status == http.StatusBadRequest {
			return ExitUsage
		}
		if failed.Status != 0 {
			return ExitRefused
		}
	}
	if failed.Code.Valid() {
		return ExitRefused
	}
	return ExitIndeterminate
}

// VerdictError is the error of a drill or a check that did not pass.
type VerdictError struct{ Objections []string }

// Error implements error.
func (e *VerdictError) Error() string { return "not passed: " + strings.Join(e.Objections, "; ") }

// Passes reports whether err may be temporary, so that a retry could succeed.
func Passes(err error) bool {
	status := ExitStatus(err)
	return status == ExitUnavailable || status == ExitIndeterminate
}

// Failuref returns an error for a failure that demsctl detects itself. code determines the exit status.
func Failuref(code dems.Code, format string, arguments ...any) error {
	return &client.Error{Code: code, Detail: fmt.Sprintf(format, arguments...)}
}

// LineError wraps the first error among the commands that demsctl shell ran. It has already been printed.
type LineError struct{ Err error }

func (e *LineError) Error() string { return e.Err.Error() }
func (e *LineError) Unwrap() error { return e.Err }
