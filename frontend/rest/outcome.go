package rest

import (
	"context"
	"errors"
	"net/http"
	"time"

	"dems"
	"dems/access"
	"dems/frontend/rest/internal/failurecount"
	"dems/internal/harmless"
)

// writePatience is longer than a healthy cluster takes for any write, and shorter than the Go client waits for one.
const writePatience = 2 * time.Second

// countOutcome counts what the client of x receives, for the alarm. Every request passes through it, even after a panic.
func (h *Handler) countOutcome(x *exchange) {
	counter := h.unmatched
	if x.route != nil {
		counter = x.route.failures
	}
	if x.route != nil && x.route.health || x.isCounted {
		return
	}

	response := failurecount.Response{Code: x.code, Cause: x.failure}
	switch {
	case x.code != dems.OK:
	case x.failure != nil: // the response had begun, and has broken off
		response.Code = dems.CodeOf(x.failure)
	case x.status >= http.StatusInternalServerError: // a library has written it
		response.Code = dems.Internal
	}

	if response.Cause != nil {
		response.Waited = h.since(x)
		if x.wasCancelled() {
			response.Cause = harmless.Mark(response.Cause)
		}
	}
	counter.Note(response, func() string { return h.affectedUser(x) })
}

func (h *Handler) since(x *exchange) time.Duration { return h.config.Now().Sub(x.start) }

// wasCancelled reports whether the request has failed only because its client has left.
func (x *exchange) wasCancelled() bool {
	if !x.proposedAt.IsZero() && time.Since(x.proposedAt) >= writePatience {
		// Most clients give up before the front end's deadline. If this did not count as a timeout, writes could hang for
		// hours without an alarm.
		return false
	}

	code := dems.CodeOf(x.failure)
	isInterrupted := code == dems.Unavailable || code == dems.Indeterminate || errors.Is(x.failure, context.Canceled)
	return isInterrupted && x.request.Context().Err() != nil
}

// affectedUser returns whom the failure of x concerns.
func (h *Handler) affectedUser(x *exchange) string {
	caller := x.by
	if x.who.Role != access.Nobody {
		caller = x.who.Subject()
	}

	switch {
	case caller == "" && x.token != "" && x.code == dems.Unavailable:
		// The keys of the token's issuer are missing, so whoever sends it can put any name into it.
		return failurecount.Unverified
	case caller == "":
		network, _ := h.public.networkOf(x.request)
		return network.String()
	}

	user, isUser := dems.ParseUserID(caller)
	if !isUser {
		return caller
	}
	customer, _ := dems.ParseUserID(x.variables["customerID"])
	return failurecount.UserOf(user, customer)
}
