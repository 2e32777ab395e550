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

// admit counts the request towards the load limits of its route, and records them in x.pass. It may wait, and returns
// an error if a limit is exceeded. It also sets x.takeSlot, with which the request later waits for a slot: the
// permission to send a large response. Routes outside /v1, such as health checks and the console, have no limits.
func (h *Handler) admit(ctx context.Context, x *exchange) error {
	if !strings.HasPrefix(x.route.path, "/v1/") {
		return nil
	}

	// A request counts as running the cluster if its route is closed to users, or if its caller is an operator, an
	// auditor or a monitor. Part of the capacity is reserved for such requests.
	user, isUser := dems.ParseUserID(x.by)
	who := admission.Caller{
		Name: x.tenantName(), IsShop: isUser && user.IsShop(), RunsCluster: x.route.may&people == 0 || observers.has(x.who.Role),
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

	all := limits{admission.Reads, admission.Requests, admission.Served}
	if who.RunsCluster || !x.route.onlyReads() {
		all = all[1:] // admission.Reads applies only to the reads of users
	}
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

// isPoll reports whether the request is of a kind that crowds send, and that therefore lets writes go first: a request
// for a cached page, or a customer's read.
func (x *exchange) isPoll() bool {
	return x.route.join != nil || x.who.Role == access.Customer && x.route.method == http.MethodGet
}

// serveOpenAPI serves the OpenAPI document. The route has no load limits, but sending the document costs as much as a
// dozen polls for events, so each client address is throttled. Gate.Pay bounds that wait itself, so the request's
// deadline does not apply.
func (h *Handler) serveOpenAPI(_ context.Context, x *exchange) error {
	network, _ := h.public.networkOf(x.request)
	if err := h.gate.Pay(x.request.Context(), network.String()+" documents", documentCost); err != nil {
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
