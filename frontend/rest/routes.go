package rest

import (
	"context"
	"net/http"
	"slices"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/failurecount"
)

// roles is a set of roles.
type roles uint8

const (
	customers roles = 1 << access.Customer
	managers  roles = 1 << access.Manager
	auditors  roles = 1 << access.Auditor
	operators roles = 1 << access.Operator
	shops     roles = 1 << access.Shop
	doors     roles = 1 << access.Door
	monitors  roles = 1 << access.Monitor

	people    = customers | managers | shops | doors // who have a user ID
	readers   = auditors | operators
	observers = readers | monitors // who see how the servers are
	known     = people | readers   // who see the events
	everybody = known | monitors | 1<<access.Nobody
)

type limits = []admission.Limit

// route is one method of one path.
type route struct {
	method      string     // GET stands for HEAD too
	path        string     // template with variables in braces
	may         roles      // ask for it
	op          dems.Op    // 0: not an operation, and serve answers
	parameters  []string   // of the query
	repeatable  []string   // those parameters that may be sent several times
	body        func() any // returns a new struct to read the body into; nil: the route takes none
	mayLackBody bool       // a request without a body counts as one with an empty object
	file        bool       // the body is a file, which serve reads
	audited     bool       // changes the cluster, or exports what it holds
	public      bool       // served without a token where Config.PublicEvents
	drill       bool       // served only where Config.EnableFaults
	large       bool       // needs a slot, because the answer can be large
	console     bool       // a file of the console; any query is allowed, for the browser
	health      bool       // for monitors: unknown query parameters are ignored, and a 503 is not a failure
	stream      bool       // not bound by Config.Deadline: it writes its response itself, a piece at a time
	serve       func(ctx context.Context, x *exchange) error
	// limits are those that a request counts towards until it is answered, beside the limits of all requests.
	limits limits
	// join serves a request with the answer to an equal one, and reports whether it has. It comes before the query is
	// read and a place is taken. May be nil.
	join func(x *exchange) (bool, error)

	failures *failurecount.Route // NewHandler sets it
}

// onlyReads reports whether the route changes nothing.
func (r *route) onlyReads() bool {
	return r.method == http.MethodGet || r.path == qrCodesPath || r.path == qrScansPath || r.path == ticketSearchesPath
}

// faultsPath is served only where Config.EnableFaults.
const faultsPath = "/v1/faults"

// routeTable returns everything that is served but the console.
// openapi.json is generated from it and openapi_source.json.
func (h *Handler) routeTable() []route {
	// The router tries routes in order, and most requests are a customer's.
	var forCustomers, forManagers []route
	for _, op := range dems.Ops() {
		if op.ForCustomer() {
			forCustomers = append(forCustomers, operationRoute(op))
		} else {
			forManagers = append(forManagers, operationRoute(op))
		}
	}
	return slices.Concat(
		forCustomers, forManagers, h.otherRoutes(), h.feeds.routes(), h.batches.routes(), h.admin.historyRoutes(),
		h.catalogue.routes(), h.imports.routes(), h.qrCodes.routes(), h.qrScans.routes(), h.browser.seatingRoutes(),
		h.searches.routes(),
	)
}

// otherRoutes returns the routes that no dems.Op describes.
func (h *Handler) otherRoutes() []route {
	return []route{
		{method: http.MethodGet, path: "/v1/events", may: known, public: true, serve: h.browser.browse,
			join:       h.browser.join,
			parameters: []string{"city", "eventType", "eventID", "from", "until", "available", "onSale", "q", "limit", "after"}},
		{method: http.MethodGet, path: "/v1/registry", may: known, serve: h.overview.registry},
		{method: http.MethodGet, path: "/v1/cluster", may: observers, serve: h.overview.status},
		{method: http.MethodGet, path: "/v1/trouble", may: managers | observers, serve: h.trouble.serveSentence},
		{method: http.MethodGet, path: "/v1/votes", may: readers, stream: true, serve: h.watchers.votes,
			limits: limits{admission.Watchers}},
		{method: http.MethodPost, path: "/v1/cluster/leader", may: operators, audited: true, body: bodyOf[transferBody],
			serve: h.admin.transfer},
		{method: http.MethodPost, path: "/v1/cluster/nodes/{id}/replace", may: operators, audited: true,
			serve: h.admin.replace},
		{method: http.MethodPost, path: "/v1/cluster/upgrade", may: operators, audited: true,
			parameters: []string{"to"}, serve: h.admin.upgrade},
		{method: http.MethodPut, path: "/v1/cluster/nodes/{id}", may: operators, audited: true, body: bodyOf[nodeBody],
			serve: h.admin.putNode},
		{method: http.MethodDelete, path: "/v1/cluster/nodes/{id}", may: operators, audited: true,
			serve: h.admin.removeNode},
		{method: http.MethodPut, path: "/v1/cities/{city}", may: operators, audited: true, body: bodyOf[cityBody],
			serve: h.admin.putCity},
		{method: http.MethodGet, path: "/v1/incidents", may: readers, large: true, parameters: []string{"from"},
			serve: h.overview.incidents},
		{method: http.MethodGet, path: "/v1/revocations", may: operators, large: true,
			serve: h.overview.revocations},
		{method: http.MethodPost, path: "/v1/revocations", may: operators, audited: true, body: bodyOf[revocationBody],
			serve: h.admin.revoke},
		{method: http.MethodPost, path: faultsPath, may: operators, audited: true, drill: true,
			body: bodyOf[cluster.FaultBody], serve: h.admin.inject},
		{method: http.MethodDelete, path: faultsPath, may: operators, audited: true, drill: true,
			serve: h.admin.endFaults},
		{method: http.MethodGet, path: "/v1/logs/{city}", may: managers | readers, large: true, audited: true,
			parameters: []string{"from"}, serve: h.overview.cityLog},
		{method: http.MethodGet, path: "/v1/snapshot", may: readers, large: true, stream: true, audited: true,
			parameters: []string{"history"}, serve: h.backups.snapshot, limits: limits{admission.Backups}},

		{method: http.MethodGet, path: "/v1/identity", may: everybody, serve: h.authenticator.identity},
		{method: http.MethodGet, path: "/openapi.json", may: everybody, serve: h.serveOpenAPI},
		{method: http.MethodGet, path: "/livez", may: everybody, health: true, serve: serveLive},
		{method: http.MethodGet, path: "/readyz", may: everybody, health: true, parameters: []string{"verbose"},
			serve: h.monitoring.ready},
		{method: http.MethodGet, path: "/healthz/all", may: everybody, health: true, serve: h.trouble.serveAlarm},
		{method: http.MethodGet, path: "/metrics", may: observers, serve: h.monitoring.showMetrics},
	}
}

func bodyOf[T any]() any { return new(T) }
