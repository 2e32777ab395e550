package rest

import (
	"context"
	"net"
	"strconv"
	"strings"
	"time"

	"dems"
	"dems/frontend/rest/internal/admission"
	"dems/internal/harmless"
)

// documentCost is what sending the OpenAPI document counts. If it were timed, all that a caller's connections
// send together would count once.
const documentCost = 2 * time.Millisecond

// admit gives a request its pass. Routes for monitoring need none.
func (h *Handler) admit(ctx context.Context, x *exchange) error {
	if !strings.HasPrefix(x.route.path, "/v1/") {
		return nil
	}

	user, isUser := dems.ParseUserID(x.by)
	who := admission.Caller{
		Name: x.tenantName(), IsShop: isUser && user.IsShop(), RunsCluster: x.route.may&people == 0 || observers.has(x.who.Role),
	}
	x.pass = h.gate.Pass(who)
	x.takeSlot = func() error {
		err := x.pass.TakeSlot(ctx)
		if err != nil && !x.route.onlyReads() {
			return harmless.Mark(ctx.Err()) // it is done already
		}
		return err
	}

	all := limits{admission.Reads, admission.Requests, admission.Served}
	if who.RunsCluster || !x.route.onlyReads() {
		all = all[1:]
	}
	switch {
	case x.route.limits != nil:
		all = append(all, x.route.limits...)
	case x.route.large && x.route.op == 0, // of an operation, the nodes say whether it is long
		x.route.op == dems.PutPlan: // checking it lays out all its places
		all = append(all, admission.Large)
	}

	err := x.pass.Enter(ctx, all...)
	if err != nil && !x.isRead { // a file or a stream
		return x.closeAfter(err)
	}
	return err
}

// serveOpenAPI serves the document. It needs no pass, but sending it costs as much as a dozen polls. The wait for that
// has a bound of its own, so the deadline does not apply.
func (h *Handler) serveOpenAPI(_ context.Context, x *exchange) error {
	network, _ := h.public.networkOf(x.request)
	if err := h.gate.Pay(x.request.Context(), network.String()+" documents", documentCost); err != nil {
		return err
	}

	x.showShared(openAPIDocument)
	x.header.Set("Content-Length", strconv.Itoa(len(openAPIDocument)))
	return x.send()
}

// tenantName returns the name under which a request is admitted: that of the caller or, if it is
// unknown, the address.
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
