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

// Most clients disconnect before the front end's deadline. If a disconnect never counted as a timeout, requests could
// hang for hours without raising the alarm. These constants determine when it does count (exchange.overdueAt).
const (
	// writePatience is how long a write must have been pending for a disconnect to count as a timeout. The Go client
	// tries another front end after 3 s.
	writePatience = 2 * time.Second
	// deadlineMargin applies to all other requests: a disconnect counts as a timeout only this close to the deadline. A
	// large read can take seconds even on a healthy cluster.
	deadlineMargin = time.Second
)

// countOutcome counts what the client of x receives, for the alarm. Every request passes through it, even after a panic.
func (h *Handler) countOutcome(x *exchange) {
	counter := h.unmatched
	if x.route != nil {
		counter = x.route.failures
	}
	if x.route != nil && x.route.health || x.isCounted {
		return
	}

	response := failurecount.Response{Code: x.code, Cause: x.failure, IsReplay: x.header["Idempotency-Replayed"] != nil}
	switch {
	case x.code != dems.OK:
	case x.failure != nil: // the response had begun, and was then aborted
		response.Code = dems.CodeOf(x.failure)
	case x.status >= http.StatusInternalServerError: // a library, such as promhttp, has set the status
		response.Code = dems.Internal
	}

	if response.Cause != nil {
		response.Waited = h.since(x)
		response.IsUnverified = x.isUnverified()
	}
	if response.Cause != nil && x.wasCancelled() {
		response.Cause = harmless.Mark(response.Cause)
	}
	counter.Note(response, func() string { return h.affectedUser(x) })
}

func (h *Handler) since(x *exchange) time.Duration { return h.config.Now().Sub(x.start) }

// wasCancelled reports whether the request failed only because its client disconnected before x.overdueAt.
func (x *exchange) wasCancelled() bool {
	if !x.overdueAt.IsZero() && time.Now().After(x.overdueAt) {
		return false
	}

	code := dems.CodeOf(x.failure)
	isInterrupted := x.begun || code == dems.Unavailable || code == dems.Indeterminate || errors.Is(x.failure, context.Canceled)
	return isInterrupted && x.request.Context().Err() != nil
}

// isUnverified reports whether the request failed because its token couldn't be verified: the front end lacks the keys
// of the identity provider that issued it.
func (x *exchange) isUnverified() bool {
	return x.token != "" && x.who.Role == access.Nobody && x.code == dems.Unavailable
}

// caller returns the name of the request's sender, or "" if it is unknown. Unlike x.by, it also names the subject of a
// token that was rejected although its signature is correct, such as an expired one.
func (x *exchange) caller() string {
	if x.who.Role != access.Nobody {
		return x.who.Subject()
	}
	return x.by
}

// affectedUser returns the user whom the failure of x affects. The alarm needs failures for several different users.
func (h *Handler) affectedUser(x *exchange) string {
	caller := x.caller()
	user, isUser := dems.ParseUserID(caller)

	switch {
	case x.isUnverified(): // the name in an unverified token can't be trusted
		return failurecount.Anybody
	case caller == "":
		network, _ := h.public.networkOf(x.request)
		return network.String()
	case !isUser:
		return caller
	case user.IsShop() && x.route != nil && (x.route.public || x.route.op == dems.GetEvent):
		// A shop reads the events for all of its visitors, so any of them may be affected.
		return failurecount.Anybody
	}

	customer, _ := dems.ParseUserID(x.variables["customerID"])
	return failurecount.UserOf(&dems.Command{By: user, Customer: customer, Party: dems.Party{Ticket: x.ticket}, Code: x.ticketCode})
}
