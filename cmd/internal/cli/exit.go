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
	// the system refused it: a business rule, the token, or something that does not exist; or a
	// drill or a check did not pass
	ExitRefused       = 1
	ExitUsage         = 2 // wrong usage; also where a file, the user log or standard output cannot be read or written
	ExitUnavailable   = 3 // certainly not applied, or no answer has a majority: try again later
	ExitIndeterminate = 4 // it may have been applied: ask again under the same key
)

// ExitStatus returns the exit status for an error: the only place where that is decided. Errors
// that do not come from the client are cobra's, and mean wrong usage.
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
		if failed.Status != 0 { // a front end refused it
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

// Passes reports whether a failure may pass by itself.
func Passes(err error) bool {
	status := ExitStatus(err)
	return status == ExitUnavailable || status == ExitIndeterminate
}

// Failuref returns a failure that demsctl finds itself, with the exit status of its code.
func Failuref(code dems.Code, format string, arguments ...any) error {
	return &client.Error{Code: code, Detail: fmt.Sprintf(format, arguments...)}
}

// LineError is the first error of a shell's lines. It was printed when it happened.
type LineError struct{ Err error }

func (e *LineError) Error() string { return e.Err.Error() }
func (e *LineError) Unwrap() error { return e.Err }
