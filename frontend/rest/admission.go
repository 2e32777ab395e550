package rest

import (
	"context"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dems"
	"dems/access"
	"dems/frontend/rest/internal/admission"
	"dems/internal/harmless"
)

// documentCost is the fixed cost charged to a caller for each download of the OpenAPI document. Measuring the time
// would undercharge, because overlapping requests of one caller are charged only once.
const documentCost = 2 * time.Millisecond

// refreshAfterSeconds is the Retry-After of errTooManyVisitors. It is the longest that the console obeys.
const refreshAfterSeconds = "60"

var errTooManyVisitors = dems.Errorf(dems.RateLimited,
	"This front end has more visitors than fit into its memory. Keep using the list that you have, and retry in a minute.")

// admit counts the request towards the load limits of its route, and records them in x.pass. It may wait, and returns
// an error if a limit is exceeded. It also sets x.takeSlot, with which the request later waits for a slot: the
// permission to send a large response. Routes outside /v1, such as health checks and the console, have no limits.
func (h *Handler) admit(ctx context.Context, x *exchange, who admission.Caller) error {
	if !strings.HasPrefix(x.route.path, "/v1/") {
		return nil
	}

	x.pass = h.gate.Pass(who)
	x.takeSlot = func() error {
		err := x.pass.TakeSlot(ctx)
		if err != nil && !x.route.onlyReads() {
			// The write has already taken effect, so the client must not get RateLimited, which means that nothing was
			// changed. If ctx has expired, Handler.fail reports an unknown outcome. Otherwise, the error is nil, and
			// the response is sent without a slot.
			return harmless.Mark(ctx.Err())
		}
		return err
	}

	all := make(limits, 0, 8) // a constant capacity keeps it off the heap
	if x.route.onlyReads() {
		switch who.Rank {
		case admission.Visitor:
			all = append(all, admission.VisitorReads, admission.Reads)
		case admission.Staff:
			all = append(all, admission.Reads)
		}
	}
	all = append(all, admission.Requests, admission.Served)
	switch {
	case x.route.limits != nil:
		all = append(all, x.route.limits...)
	case x.route.large && x.route.op == 0, // for operations, Pass.Do decides whether a slot is needed
		x.route.op == dems.PutPlan: // validating a seating plan computes the layout of all its seats
		all = append(all, admission.Large)
	}

	err := x.pass.Enter(ctx, all...)
	if err != nil && !x.isRead { // the body is a file or a batch stream, and won't be read now
		return x.closeAfter(err)
	}
	return err
}

// sender returns the caller, as the load limits see it.
func (x *exchange) sender() admission.Caller {
	user, _ := dems.ParseUserID(x.by) // anybody but a user gets the zero ID, which has no role
	who := admission.Caller{Name: x.tenantName(), IsShop: user.IsShop(), IsAddress: x.by == ""}
	switch {
	case observers.has(x.who.Role), x.route.may&people == 0: // without authentication, only the route shows an operator
		who.Rank = admission.Operator
	case user.IsDoor():
		who.Rank = admission.Door
	case user.IsShop(), user.IsManager():
		who.Rank = admission.Staff
	}
	return who
}

// prioritize applies the rules for a crowd. A visitor's poll waits for its round, and anybody who is not a visitor
// gets to keep the connection.
func (h *Handler) prioritize(x *exchange, who admission.Caller) error {
	switch {
	case who.Rank != admission.Visitor:
		noteStaff(x.request)
	case x.route.path == eventsPath && x.request.Header["If-None-Match"] != nil && !who.IsProxied && h.arrivals.isThrashing():
		// This page already shows the events. Each of its polls needs a new connection, which delays somebody who wants
		// to order. Serving the poll would be cheap, but only a rejection makes the next one come later. A cache, however,
		// may be asking for a visitor who has no list yet.
		x.header.Set("Retry-After", refreshAfterSeconds)
		return errTooManyVisitors
	case x.route.path == identityPath: // it is cheap, and a page that is loading would wait in the queue twice
	case x.route.join != nil, x.who.Role == access.Customer && x.route.method == http.MethodGet:
		return h.gate.Poll(x.request.Context(), who)
	}
	return nil
}

// serveOpenAPI serves the OpenAPI document. The route has no load limits, but sending the document costs as much as a
// dozen polls for events, so each client address is throttled. Gate.Throttle bounds that wait itself, so the request's
// deadline does not apply.
func (h *Handler) serveOpenAPI(_ context.Context, x *exchange) error {
	network, _ := h.public.networkOf(x.request)
	if err := h.gate.Throttle(x.request.Context(), network.String()+" documents", documentCost); err != nil {
		return err
	}

	x.showShared(openAPIDocument)
	x.header.Set("Content-Length", strconv.Itoa(len(openAPIDocument)))
	return x.send()
}

// tenantName returns the name by which the load limits identify the caller. That is the caller's identity if it is
// known, and otherwise the client's address.
func (x *exchange) tenantName() string {
	if x.by != "" {
		return x.by
	}
	if x.anonymousFrom.IsValid() {
		return x.anonymousFrom.String()
	}
	host, _, _ := net.SplitHostPort(x.request.RemoteAddr)
	return host
}
