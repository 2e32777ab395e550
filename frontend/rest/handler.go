package rest

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"net/http"
	"net/url"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gorilla/mux"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/frontend/internal/assets"
	"dems/frontend/internal/outbox"
	"dems/frontend/rest/internal/accountlimits"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/batch"
	"dems/frontend/rest/internal/failurecount"
	"dems/frontend/rest/internal/imports"
	"dems/internal/language"
	"dems/internal/program/condition"
	"dems/internal/program/ratelimit"
)

// Every request is checked in the same order, and the first error becomes the response: the route, the method, the
// origin, the caller's identity and role, the body's media type, size and structure, the query parameters, the load
// limits, and finally the syntax that Catalogue.Parse checks.

// Handler serves the REST API. It takes each request through the checks, and passes it to the component that serves its
// route. No component refers back to the Handler.
type Handler struct {
	config    Config
	router    *mux.Router
	routes    map[*mux.Route]*route
	recent    recentRoutes
	metrics   *restMetrics
	unmatched *failurecount.Route // counts the requests without a route
	audit     *auditTrail
	cutOffs   condition.Condition // see logCutOff
	stop      context.CancelFunc  // tells streams and imports that the server is shutting down

	damagedLink *route // is not among routes, because router can't find it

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
	contacts   *contactRoutes
	signIns    *signInRoutes
	doorLists  *doorLists
	mail       *mailRoutes
	backups    *backups
	backupLog  *backupLog
	monitoring *monitoring
	console    *consoleFiles
}

// assemble creates the components and connects them. NewHandler then adds the routes.
func assemble(c Cluster, config Config) *Handler {
	running, stop := context.WithCancel(context.Background())
	protection, _ := newOrigins(config.Origins)      // the caller has checked config with Validate
	languages, _ := language.Parse(config.Languages) // likewise
	room := newCapacity(config)
	cities, gate := newKnownCities(c), admission.New(c.LogIndex, room.visitors)
	names := newKnownCatalogue(c, cities)
	advice := &adviser{cluster: c, catalogue: names}
	signIns := &signInRoutes{service: config.Guests, cities: cities, schedules: c, languages: languages}
	callers := &authenticator{
		check: config.Verify, checkUnattended: config.VerifyUnattended,
		signIns: config.SignIns, emailSignIn: signIns.describe, faults: config.EnableFaults, cities: cities,
		noPaidHolds:  config.NoPaidHolds,
		publicEvents: config.PublicEvents, venue: venue{SiteName: config.SiteName, HowToBuy: config.HowToBuy},
	}

	public := newPublicAccess(&config, gate)
	audit := newAuditTrail(config, public)
	// The routes that customers can use reach the nodes only through this.
	limited := accountlimits.New(accountlimits.Config{
		Nodes: c, NoLimits: !config.limitsAccounts(), NoPaidHolds: config.NoPaidHolds, Omitted: audit.omitCommand,
	})

	streams := batch.NewServer(batch.Config{
		Cluster: limited, Adviser: advice, Names: names, Verify: config.Verify, Open: gate.Gauge(admission.Streams),
		Deadline: config.Deadline, Running: running, Now: config.Now, Logger: config.Logger,
	}, config.Registry)

	unsent := outbox.New(outbox.Config{
		Cluster: c, Mailer: config.Mailer, FrontEnd: config.FrontEndID, Logger: config.Logger, Metrics: config.Registry,
		HasSignIn: config.Guests != nil,
	})

	// A shutdown waits for requests for about Deadline. An import may use half of that to finish. After that it is
	// cancelled, so that there is still time to tell its client how far it has got.
	importing, stopImports := context.WithCancel(context.Background())
	uploads := imports.NewServer(imports.Config{
		Cluster: c, Adviser: advice, Names: names, Describe: describeCluster(c, names),
		SendsMail: unsent.IsOn, ContactChanged: signIns.contactChanged,
		Deadline: config.Deadline, Running: importing, Now: config.Now,
		Requests: gate.Arrivals, InProgress: gate.Gauge(admission.Requests),
	})

	consumers := &feeds{
		feed: c, catalogue: names, authenticator: callers, deadline: config.Deadline, running: running,
	}
	consumers.register(config.Registry, gate)

	watch := newTroubleWatch(c.Status, config)
	contacts := &contactRoutes{reader: c, writer: limited, catalogue: names, changed: signIns.contactChanged}
	c.Observe(func(canWrite bool) []cluster.Problem {
		return slices.Concat(watch.observe(canWrite), room.problems(), consumers.lost.problems(), unsent.Problems())
	})
	shutDown := func() {
		watch.failures.NoteOutage() // requests that fail because of the shutdown must not raise the alarm
		stop()
		time.AfterFunc(config.Deadline/2, stopImports)
	}

	admin := &administration{cluster: c, catalogue: names, now: config.Now}
	return &Handler{
		config: config, router: mux.NewRouter().UseEncodedPath(), routes: make(map[*mux.Route]*route),
		metrics: newRESTMetrics(config.Registry, gate.Gauge(admission.Requests)), audit: audit, stop: shutDown,

		origins: &originPolicy{
			named: config.Origins, protection: protection, authenticates: config.Verify != nil,
		},
		authenticator: callers, public: public, gate: gate, adviser: advice,
		arrivals: newArrivals(config, room),

		operations: &operations{cluster: limited, schedules: limited, catalogue: names, adviser: advice},
		browser:    newBrowser(c, config.Deadline, names, callers),
		batches:    &batchRoute{streams: streams, catalogue: names, deadline: config.Deadline},
		imports:    &importRoutes{server: uploads, catalogue: names, authenticator: callers, deadline: config.Deadline},
		feeds:      consumers,
		overview:   &overview{cluster: c, catalogue: names},
		trouble:    watch,
		admin:      admin,
		catalogue:  &catalogueRoutes{cluster: c, catalogue: names, authenticator: callers, admin: admin},
		qrCodes:    &qrCodes{authenticator: callers},
		qrScans:    &qrScans{authenticator: callers},
		searches:   &ticketSearches{cluster: c, catalogue: names},
		contacts:   contacts,
		mail:       &mailRoutes{outbox: unsent, contacts: contacts, catalogue: names, trouble: watch},
		signIns:    signIns,
		doorLists:  newDoorLists(c, names, config.Now),
		backups:    &backups{cluster: c},
		backupLog:  &backupLog{cluster: c},
		monitoring: &monitoring{cluster: c, registry: config.Registry, deadline: config.Deadline},
		console:    &consoleFiles{signIns: config.SignIns, languages: languages, pages: assets.NewPages(config.SiteName, languages)},
		watchers:   &watchers{cluster: c, verify: config.Verify, running: running},
	}
}

// NewHandler returns the handler of the REST interface. The configuration must be valid. The
// handler is safe for concurrent use.
func NewHandler(cluster Cluster, config Config) *Handler {
	h := assemble(cluster, config.withDefaults())
	h.unmatched = h.trouble.failures.Route("an unknown route")
	h.damagedLink = damagedLinkRoute()
	h.damagedLink.failures = h.unmatched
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

// resembles returns a quick filter for the route template path: a request can match only if its path contains the
// template's last fixed segment. mux tries the routes one by one, and the filter saves it from running most of their
// regular expressions.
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
		// To keep the connection usable, net/http reads the rest of a rejected request's body. Limit how long that may
		// take. If the body has already been read, don't set a deadline: net/http is then reading in the background to
		// detect a disconnect, and a timeout there would cancel every later request on the connection.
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
	if x.route.method == http.MethodGet || x.route.personal {
		x.header["Cache-Control"] = noStore
	}
	if err := h.identify(x); err != nil {
		return err
	}
	who := x.sender()
	who.IsProxied = h.public.isProxied(x.request)
	x.savesMemory = who.Rank == admission.Visitor && x.request.ProtoMajor == 2
	if err := h.prioritize(x, who); err != nil {
		return err
	}
	if x.route.join != nil {
		if isServed, err := x.route.join(x); isServed || err != nil {
			return err
		}
	}
	if err := x.read(); err != nil {
		return err
	}
	// The request has arrived, so remove the read deadline. If it expired while the request is being served, net/http
	// would assume that the client has disconnected, and cancel the context.
	_ = http.NewResponseController(x.writer).SetReadDeadline(time.Time{})
	ctx := x.request.Context()
	if x.token != "" {
		ctx = accountlimits.WithCaller(access.WithBearer(ctx, x.token), &x.who)
	}
	timely, cancel := context.WithTimeout(ctx, h.config.Deadline)
	defer cancel()
	if err := h.admit(timely, x, who); err != nil {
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

// identify authenticates the caller, unless the route is open to everybody or the request is admitted anonymously.
func (h *Handler) identify(x *exchange) error {
	switch {
	case x.route.path == identityPath && h.config.Verify != nil && x.request.Header["Authorization"] != nil:
		// The token is optional here. But this is a door's first request, which must not wait among the visitors'.
	case x.route.path == signInsPath, x.route.path == accountTokensPath:
		// Otherwise, all guests behind a proxy would share its load limits, and one could use them up.
		x.anonymousFrom, _ = h.public.networkOf(x.request)
		return nil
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
			match.Vars[name], _ = url.PathUnescape(value) // net/http has validated the escapes
		}
		h.recent.keep(x)
		return nil
	}

	if isDamagedLink(x.request) {
		x.route = h.damagedLink
		return nil
	}

	// Check whether the path exists with other methods. match.MatchErr is unreliable for this, because mux clears
	// ErrMethodMismatch as soon as any matcher of a later route succeeds.
	if methods := h.methodsOf(x.request); len(methods) > 0 {
		x.header.Set("Allow", strings.Join(methods, ", "))
		return &dems.Error{Code: dems.MethodNotAllowed}
	}
	return &dems.Error{Code: dems.NotFound, Detail: h.whyNotFound(x.request)}
}

// whyNotFound returns a hint if the path of request is a near miss for a route, and otherwise "". Such a path is never
// corrected and served, because an empty segment is often an identifier that a script failed to fill in.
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

// methodsOf returns the methods for which the path of request has a route.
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

// fail turns err into the response. If err has no dems.Code, its text is logged, and the client gets Internal. A
// timeout or cancellation becomes Unavailable for a read, but Indeterminate for a write, which may have taken effect.
// If the response has already begun, fail aborts it.
func (h *Handler) fail(x *exchange, err error) {
	x.failure = err
	if x.begun {
		h.logCutOff(x)
		panic(http.ErrAbortHandler) // abort, so that the client notices that the response is incomplete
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
	if refusal, isLimit := errors.AsType[*ratelimit.Refusal](err); isLimit {
		x.header.Set("Retry-After", strconv.Itoa(int(math.Ceil(refusal.Wait.Seconds()))))
	}
	x.problem(h.adviser.DetailOf(failure), &dems.Result{Code: failure.Code, Item: failure.Item})
}

// logCutOff logs a response that has failed after it began. Anybody can cause that by disconnecting, so customers and
// anonymous callers share one line a minute.
func (h *Handler) logCutOff(x *exchange) {
	const message = "a response was cut off before its end"
	facts := []any{"id", x.loggedID(), "path", x.loggedPath(), "bytes", x.sent, "remote", x.request.RemoteAddr, "error", x.failure}
	if x.who.Role == access.Customer || h.audit.limits.isAnonymous(x) {
		h.cutOffs.Occur(h.config.Logger, slog.LevelInfo, message, facts...)
	} else {
		h.config.Logger.Info(message, facts...)
	}
}

// finish sends the response, even after a panic, and records it in the metrics and logs. It closes the request's pass
// only afterwards, so that the load limits also cover responses that clients are slow to read.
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
		panic(http.ErrAbortHandler) // abort, so that the client notices that the response is incomplete
	}

	if !x.begun {
		x.header.Set("Content-Length", strconv.Itoa(len(x.output)))
	} else { // a stream may have removed the write deadline, but its last part must not block forever
		_ = http.NewResponseController(x.writer).SetWriteDeadline(time.Now().Add(writeTimeout))
	}
	_ = x.send() // it fails only if the client can't be reached any more
	h.metrics.observe(x, h.since(x))
}

// failAfterPanic logs a panic, and replaces the response with Internal unless its headers have already been sent.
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
