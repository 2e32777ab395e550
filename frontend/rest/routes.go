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

	people    = customers | managers | shops | doors // the roles that have a user ID
	readers   = auditors | operators
	observers = readers | monitors // the roles that may see the cluster status and metrics
	known     = people | readers   // the roles that may browse events
	everybody = known | monitors | 1<<access.Nobody
)

type limits = []admission.Limit

// route is one method of one path.
type route struct {
	method      string     // GET stands for HEAD too
	path        string     // template with variables in braces
	may         roles      // the roles that may use the route
	op          dems.Op    // 0 if the route isn't an operation, in which case serve handles it
	parameters  []string   // the allowed query parameters
	repeatable  []string   // those parameters that may be sent several times
	body        func() any // returns a new struct to read the body into; nil: the route takes none
	mayLackBody bool       // a request without a body counts as one with an empty object
	maxBody     int        // the size limit of the body in bytes, if not that of api.BodyLimit
	file        bool       // the body is a file, which serve reads
	audited     bool       // changes the cluster, or exports what it holds
	personal    bool       // carries names or addresses, so no error quotes the body, and no response is cached
	public      bool       // served without a token if Config.PublicEvents is set
	drill       bool       // served only if Config.EnableFaults is set
	large       bool       // the response can be large or expensive, so the limit admission.Large applies
	console     bool       // a file of the console; any query is allowed, for the browser
	health      bool       // for monitors: unknown query parameters are ignored, and a 503 is not a failure
	stream      bool       // may take longer than Config.Deadline, so serve sets its own timeouts
	serve       func(ctx context.Context, x *exchange) error
	// limits lists the load limits that apply in addition to those for all requests.
	limits limits
	// join is an optional fast path for cached pages. It runs before the query is parsed and before the request counts
	// towards the limits on requests in progress. It reports whether it has served the request.
	join func(x *exchange) (bool, error)

	failures *failurecount.Route // NewHandler sets it
}

// onlyReads reports whether the route changes nothing.
func (r *route) onlyReads() bool {
	return r.method == http.MethodGet || r.path == qrCodesPath || r.path == qrScansPath || r.path == ticketSearchesPath ||
		r.path == contactSearchesPath || r.path == workbooksPath
}

const eventsPath = "/v1/events"

// faultsPath is served only if Config.EnableFaults is set.
const faultsPath = "/v1/faults"

// routeTable returns all routes except those of the console. openapi.json is generated from this table and
// openapi_source.json.
func (h *Handler) routeTable() []route {
	// The router tries the routes in order, so the operations for customers, which are the most frequent, come first.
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
		h.searches.routes(), h.doorLists.routes(), h.backupLog.routes(), h.contacts.routes(), h.signIns.routes(), h.mail.routes(),
	)
}

// otherRoutes returns the routes that no dems.Op describes.
func (h *Handler) otherRoutes() []route {
	return []route{
		{method: http.MethodGet, path: eventsPath, may: known, public: true, serve: h.browser.browse,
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
		{method: http.MethodPost, path: "/v1/cluster/accept-loss", may: operators, audited: true, serve: h.admin.acceptLoss},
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

		{method: http.MethodGet, path: identityPath, may: everybody, serve: h.authenticator.identity},
		{method: http.MethodGet, path: "/openapi.json", may: everybody, serve: h.serveOpenAPI},
		{method: http.MethodGet, path: "/livez", may: everybody, health: true, serve: serveLive},
		{method: http.MethodGet, path: "/readyz", may: everybody, health: true, parameters: []string{"verbose"},
			serve: h.monitoring.ready},
		{method: http.MethodGet, path: "/healthz/all", may: everybody, health: true, serve: h.trouble.serveAlarm},
		{method: http.MethodGet, path: "/metrics", may: observers, serve: h.monitoring.showMetrics},
	}
}

func bodyOf[T any]() any { return new(T) }
