package main

import (
	"errors"
	"net/http"

	"dems"
	"dems/client"
)

// The exit statuses.
const (
	exitDone = 0
	// the system refused it: a business rule, the token, or something that does not exist; or a
	// drill did not pass
	exitRefused       = 1
	exitUsage         = 2 // wrong usage; also where a file, the user log or standard output cannot be read or written
	exitUnavailable   = 3 // certainly not applied, or no answer has a majority: try again later
	exitIndeterminate = 4 // it may have been applied: ask again under the same key
)

// exitStatus returns the exit status for an error: the only place where that is decided. Errors
// that do not come from the client are cobra's, and mean wrong usage.
func exitStatus(err error) int {
	if err == nil {
		return exitDone
	}
	if _, ok := errors.AsType[*verdictError](err); ok {
		return exitRefused
	}
	failed, ok := errors.AsType[*client.Error](err)
	if !ok {
		return exitUsage
	}
	switch failed.Code {
	case dems.Unauthenticated:
		if failed.Status != 0 { // a front end refused it
			return exitRefused
		}
		return exitUsage
	case dems.MalformedRequest, dems.InvalidUserID, dems.InvalidEventID, dems.InvalidEventType, dems.InvalidCapacity,
		dems.InvalidIdempotencyKey:
		return exitUsage
	case dems.RateLimited, dems.Unavailable, dems.NoMajority:
		return exitUnavailable
	case dems.Indeterminate, dems.Internal:
		return exitIndeterminate
	case client.Refused:
		if failed.Status == http.StatusBadRequest {
			return exitUsage
		}
		if failed.Status != 0 {
			return exitRefused
		}
	}
	if failed.Code.Valid() {
		return exitRefused
	}
	return exitIndeterminate
}
