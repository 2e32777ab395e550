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

// Most clients give up before the front end's deadline. If that never counted as a timeout, requests could hang for hours
// without an alarm.
const (
	// writePatience is how long a client has to wait for a write until its leaving counts. The Go client tries another front
	// end after 3 s.
	writePatience = 2 * time.Second
	// deadlineMargin is how close to the deadline the client of any other request has to wait. A large read can take
	// seconds on a healthy cluster.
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
	case x.failure != nil: // the response had begun, and has broken off
		response.Code = dems.CodeOf(x.failure)
	case x.status >= http.StatusInternalServerError: // a library has written it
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

// wasCancelled reports whether the request has failed only because its client has left early.
func (x *exchange) wasCancelled() bool {
	if !x.overdueAt.IsZero() && time.Now().After(x.overdueAt) {
		return false
	}

	code := dems.CodeOf(x.failure)
	isInterrupted := x.begun || code == dems.Unavailable || code == dems.Indeterminate || errors.Is(x.failure, context.Canceled)
	return isInterrupted && x.request.Context().Err() != nil
}

// isUnverified reports whether the request has failed because the keys of its token's issuer are missing.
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

// affectedUser returns whom the failure of x concerns.
func (h *Handler) affectedUser(x *exchange) string {
	caller := x.caller()
	user, isUser := dems.ParseUserID(caller)

	switch {
	case x.isUnverified(): // whoever sends such a token can put any name into it
		return failurecount.Anybody
	case caller == "":
		network, _ := h.public.networkOf(x.request)
		return network.String()
	case !isUser:
		return caller
	case user.IsShop() && x.route != nil && (x.route.public || x.route.op == dems.GetEvent): // it reads the programme for all its visitors
		return failurecount.Anybody
	}

	customer, _ := dems.ParseUserID(x.variables["customerID"])
	return failurecount.UserOf(&dems.Command{By: user, Customer: customer, Party: dems.Party{Ticket: x.ticket}, Code: x.ticketCode})
}
