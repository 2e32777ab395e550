package rest

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/gorilla/mux"

	"dems"
	"dems/access"
	"dems/frontend"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/batch"
	"dems/frontend/rest/internal/failurecount"
	"dems/frontend/rest/internal/imports"
)

// Every request is handled in the same order, and the first thing that is wrong is the answer:
// route, method, the page that asks, who asks, media type, size and shape of the body, query
// parameters, room among the requests in progress, and then what Catalogue.Parse checks.

// Handler serves the REST interface. It assembles the parts, takes each request through the checks in
// their order, and hands it to the part that serves its route. No part knows it.
type Handler struct {
	config    Config
	router    *mux.Router
	routes    map[*mux.Route]*route
	recent    recentRoutes
	metrics   *restMetrics
	unmatched *failurecount.Route // counts the requests without a route
	audit     *auditTrail
	stop      context.CancelFunc // tells long requests that the server begins to shut down

	// These see every request.
	arrivals      *arrivals
	origins       *originPolicy
	authenticator *authenticator
	public        *publicAccess
	gate          *admission.Gate
	adviser       *adviser

	// These serve routes.
	operations *operations
	browser    *browser
	batches    *batchRoute
	imports    *importRoutes
	feeds      *feeds
	overview   *overview
	trouble    *troubleWatch
	watchers   *watchers
	admin      *administration
	catalogue  *catalogueRoutes
	qrCodes    *qrCodes
	qrScans    *qrScans
	searches   *ticketSearches
	backups    *backups
	monitoring *monitoring
	console    *consoleFiles
}

// assemble gives each part what it needs of the cluster, the configuration and the other parts.
func assemble(c *fullCluster, config Config) *Handler {
	running, stop := context.WithCancel(context.Background())
	protection, _ := newOrigins(config.Origins) // Validate has returned the error
	cities, gate := newKnownCities(c), admission.New(c.LogIndex)
	names := newKnownCatalogue(c, cities)
	advice := &adviser{cluster: c, catalogue: names}
	callers := &authenticator{
		check: config.Verify, checkUnattended: config.VerifyUnattended,
		signIns: config.SignIns, faults: config.EnableFaults, cities: cities,
		publicEvents: config.PublicEvents, venue: venue{SiteName: config.SiteName, HowToBuy: config.HowToBuy},
	}

	streams := batch.NewServer(batch.Config{
		Cluster: c, Adviser: advice, Names: names, Verify: config.Verify, Open: gate.Gauge(admission.Streams),
		Deadline: config.Deadline, Running: running, Now: config.Now, Logger: config.Logger,
	}, config.Registry)

	uploads := imports.NewServer(imports.Config{
		Cluster: c, Adviser: advice, Names: names, Describe: describeCluster(c, names),
		Deadline: config.Deadline, Running: running, Now: config.Now,
		Requests: gate.Arrivals, InProgress: gate.Gauge(admission.Requests),
	})

	consumers := &feeds{
		feed: c.Feed, catalogue: names, authenticator: callers, deadline: config.Deadline, running: running,
	}
	consumers.register(config.Registry, gate)

	watch := newTroubleWatch(c.Status, config)
	c.Observe(watch.observe)
	shutDown := func() {
		watch.failures.NoteOutage() // the requests that are cut short now are no reason to call anybody
		stop()
	}

	admin := &administration{cluster: c, catalogue: names, now: config.Now}
	return &Handler{
		config: config, router: mux.NewRouter().UseEncodedPath(), routes: make(map[*mux.Route]*route),
		metrics: newRESTMetrics(config.Registry, gate.Gauge(admission.Requests)), audit: newAuditTrail(config), stop: shutDown,

		origins: &originPolicy{
			named: config.Origins, protection: protection, authenticates: config.Verify != nil,
		},
		authenticator: callers, public: newPublicAccess(&config, gate), gate: gate, adviser: advice,
		arrivals: newArrivals(config, gate.Gauge(admission.Requests)),

		operations: &operations{cluster: c.Cluster, schedules: c, catalogue: names, adviser: advice},
		browser:    newBrowser(c, config.Deadline, names, callers),
		batches:    &batchRoute{streams: streams, catalogue: names, deadline: config.Deadline},
		imports:    &importRoutes{server: uploads, catalogue: names, authenticator: callers, deadline: config.Deadline},
		feeds:      consumers,
		overview:   &overview{cluster: c, catalogue: names},
		trouble:    watch,
		admin:      admin,
		catalogue:  &catalogueRoutes{catalogue: names, authenticator: callers, admin: admin},
		qrCodes:    &qrCodes{authenticator: callers},
		qrScans:    &qrScans{authenticator: callers},
		searches:   &ticketSearches{cluster: c, catalogue: names},
		backups:    &backups{cluster: c},
		monitoring: &monitoring{cluster: c, registry: config.Registry, deadline: config.Deadline},
		console:    &consoleFiles{signIns: config.SignIns},
		watchers:   &watchers{cluster: c, verify: config.Verify, running: running},
	}
}

// NewHandler returns the handler of the REST interface. The configuration must be valid. The
// handler is safe for concurrent use.
func NewHandler(cluster frontend.Cluster, config Config) *Handler {
	h := assemble(complete(cluster), config.withDefaults())
	h.unmatched = h.trouble.failures.Route("an unknown route")
	for _, r := range append(h.routeTable(), h.console.routes()...) {
		if r.drill && !h.config.EnableFaults {
			continue
		}
		h.metrics.begin(r.path, r.method)
		r.failures = h.trouble.failures.Route(r.method + " " + r.path)
		methods := []string{r.method}
		if r.method == http.MethodGet {
			methods = append(methods, http.MethodHead)
		}
		h.routes[h.router.MatcherFunc(resembles(r.path)).Path(r.path).Methods(methods...)] = &r
	}
	return h
}

// resembles returns a quick test that all requests for a route's path pass: they have its last fixed part. It spares
// mux the regular expression of most routes, which it tries one after the other.
func resembles(path string) mux.MatcherFunc {
	fixed := ""
	for part := range strings.SplitSeq(path, "/") {
		if !strings.ContainsAny(part, "{}") {
			fixed = part
		}
	}
	return func(request *http.Request, _ *mux.RouteMatch) bool { return strings.Contains(request.URL.Path, fixed) }
}

// Flush waits until the audit trail of finished requests is in the log, for at most a second. Call
// it after the server has shut down.
func (h *Handler) Flush() { h.audit.flush() }

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	x := &exchange{
		request: r, start: h.config.Now(), isRead: r.ContentLength == 0,
		response: response{writer: w, alive: r.Context(), header: w.Header(), status: http.StatusOK},
	}
	x.id[0] = requestID(r.Header)
	x.header[requestIDHeader] = x.id[:]

	defer h.finish(x)
	if err := h.dispatch(x); err != nil {
		// net/http waits for the body of a refused request, so that the connection can stay. After the body it reads
		// ahead, and a deadline that passed then would cancel every later request of the connection.
		if !x.isRead {
			_ = http.NewResponseController(x.writer).SetReadDeadline(time.Now().Add(refusedTimeout))
		}
		h.fail(x, err)
	}
}

// dispatch finds the route of a request and serves it.
func (h *Handler) dispatch(x *exchange) error {
	err := h.findRoute(x)
	if h.origins.allowOrigin(x) {
		return nil
	}
	if err == nil {
		err = h.origins.checkOrigin(x)
	}
	if err != nil {
		return err
	}
	if x.route.method == http.MethodGet {
		x.header["Cache-Control"] = noStore
	}
	if err := h.identify(x); err != nil {
		return err
	}
	if x.route.join != nil {
		if err := h.gate.Poll(x.request.Context()); err != nil {
			return err
		}
		if isServed, err := x.route.join(x); isServed || err != nil {
			return err
		}
	}
	if x.route.console {
		x.request.URL.RawQuery = ""
	}
	if err := x.read(); err != nil {
		return err
	}
	// The request is here. If readTimeout passed now, net/http would take the client for gone and
	// end the context.
	_ = http.NewResponseController(x.writer).SetReadDeadline(time.Time{})
	ctx := x.request.Context()
	if x.token != "" {
		ctx = access.WithBearer(ctx, x.token)
	}
	timely, cancel := context.WithTimeout(ctx, h.config.Deadline)
	defer cancel()
	if err := h.admit(timely, x); err != nil {
		return err
	}
	if !x.route.stream {
		ctx = timely
		deadline, _ := timely.Deadline()
		x.overdueAt = deadline.Add(-min(deadlineMargin, h.config.Deadline/10))
	}
	if x.route.op != 0 {
		return h.operations.operate(ctx, x)
	}
	return x.route.serve(ctx, x)
}

// identify finds out who asks, unless the route is open to the caller anyway.
func (h *Handler) identify(x *exchange) error {
	switch {
	case x.route.may == everybody:
		return nil
	case h.public.covers(x):
		return h.public.enter(x)
	}
	return h.authenticator.identify(x)
}

// findRoute finds the route of a request and the variables in its path.
func (h *Handler) findRoute(x *exchange) error {
	if h.recent.find(x) {
		return nil
	}

	var match mux.RouteMatch
	if h.router.Match(x.request, &match) {
		x.route, x.variables = h.routes[match.Route], match.Vars
		for name, value := range match.Vars {
			match.Vars[name], _ = url.PathUnescape(value) // net/http has checked it
		}
		h.recent.keep(x)
		return nil
	}

	// MatchErr cannot say this: mux forgets that a path matched when a later route passes any test.
	if methods := h.methodsOf(x.request); len(methods) > 0 {
		x.header.Set("Allow", strings.Join(methods, ", "))
		return &dems.Error{Code: dems.MethodNotAllowed}
	}
	return &dems.Error{Code: dems.NotFound, Detail: h.whyNotFound(x.request)}
}

// whyNotFound returns why no route has the path of a request, or "" if it resembles none. Such a path
// is explained and never served: an empty part is often an identifier that a script failed to fill in.
func (h *Handler) whyNotFound(request *http.Request) string {
	path := request.URL.EscapedPath()
	served := func(other string) bool { return len(h.methodsOf(&http.Request{URL: &url.URL{Path: other}})) > 0 }

	switch {
	case path == faultsPath:
		return "Faults are available only if the front ends and nodes were started with --enable-faults, which is meant for drills."
	case strings.Contains(path, "//"):
		return "The path has two slashes in a row. Remove one, or add the missing identifier between them."
	case strings.HasSuffix(path, "/") && served(strings.TrimSuffix(path, "/")):
		return "The path has a trailing slash. Use " + api.Shown(strings.TrimSuffix(path, "/")) +
			", or add the identifier if one is missing."
	case served("/v1" + path):
		return "The path is missing the API version. Use " + api.Shown("/v1"+path) + "."
	case served(strings.ToLower(path)):
		return "The fixed parts of a path must be lowercase. Use " + api.Shown(strings.ToLower(path)) + "."
	}
	return ""
}

// methodsOf returns the methods of the path of a request.
func (h *Handler) methodsOf(request *http.Request) (methods []string) {
	for _, method := range [...]string{
		http.MethodDelete, http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut,
	} {
		other := *request
		other.Method = method
		if h.router.Match(&other, new(mux.RouteMatch)) {
			methods = append(methods, method)
		}
	}
	return methods
}

// fail makes an error the response. The text of an error without a code goes to the log, not to the
// client. If the time is up, or the client gone, a request that changes something may have been
// carried out.
func (h *Handler) fail(x *exchange, err error) {
	x.failure = err
	if x.begun {
		h.config.Logger.Info("a response was cut off before its end", "id", x.loggedID(), "path", x.loggedPath(), "bytes", x.sent,
			"remote", x.request.RemoteAddr, "error", err)
		panic(http.ErrAbortHandler) // what was sent must not look whole
	}
	failure, ok := errors.AsType[*dems.Error](err)
	switch {
	case !ok && (errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)):
		failure = &dems.Error{Code: dems.Unavailable}
		if !x.route.onlyReads() {
			failure.Code = dems.Indeterminate
		}
	case !ok || api.StatusOf(failure.Code) == http.StatusInternalServerError:
		h.config.Logger.Error("a request failed with an internal error", "id", x.loggedID(), "method", x.request.Method,
			"path", x.loggedPath(), "error", err)
		failure = &dems.Error{Code: dems.Internal}
	}
	x.problem(h.adviser.DetailOf(failure), &dems.Result{Code: failure.Code, Item: failure.Item})
}

// finish writes the response, also after a panic, and counts it. The request's place is free only
// then, so that responses which nobody reads are bounded, too.
func (h *Handler) finish(x *exchange) {
	defer h.logRequest(x)
	defer h.audit.note(x)
	defer x.pass.Close()

	cause := recover()
	if cause != nil && cause != http.ErrAbortHandler {
		h.failAfterPanic(x, cause)
	}
	h.countOutcome(x)
	if cause != nil && (x.begun || cause == http.ErrAbortHandler) {
		panic(http.ErrAbortHandler) // what was sent must not look whole
	}

	if !x.begun {
		x.header.Set("Content-Length", strconv.Itoa(len(x.output)))
	} else { // a stream has cleared the deadline, and its end is still to be written
		_ = http.NewResponseController(x.writer).SetWriteDeadline(time.Now().Add(writeTimeout))
	}
	_ = x.send() // a client that is gone needs no answer
	h.metrics.observe(x, h.since(x))
}

// failAfterPanic makes a panic the response, unless that has begun.
func (h *Handler) failAfterPanic(x *exchange, cause any) {
	h.config.Logger.Error("a request hit a bug in the front end (panic); other requests continue", "id", x.loggedID(),
		"method", x.request.Method, "path", x.loggedPath(), "cause", cause, "stack", string(debug.Stack()))
	x.failure = &dems.Error{Code: dems.Internal}
	if !x.begun {
		clear(x.header)
		x.header[requestIDHeader] = x.id[:]
		x.problem("", &dems.Result{Code: dems.Internal})
	}
}
