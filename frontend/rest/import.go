package rest

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"time"

	"dems"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/imports"
)

const (
	workbooksPath = "/v1/workbooks"
	workbookType  = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"
)

// importRoutes checks the headers of an upload, and passes the file to package imports.
type importRoutes struct {
	server        *imports.Server
	catalogue     *knownCatalogue
	authenticator *authenticator
	deadline      time.Duration
}

// routes returns the routes that take a spreadsheet, its addresses or guests, or the rows for one.
func (i *importRoutes) routes() []route {
	uploads := limits{admission.Uploads}
	return []route{
		{method: http.MethodPost, path: "/v1/import/preview", may: managers, file: true, stream: true, limits: uploads,
			parameters: imports.PreviewParameters, repeatable: imports.Repeatable, personal: true, audited: true, serve: i.preview},
		{method: http.MethodPost, path: "/v1/import", may: managers, file: true, stream: true, limits: uploads,
			parameters: imports.ImportParameters, repeatable: imports.Repeatable, personal: true, audited: true, serve: i.confirm},
		{method: http.MethodPost, path: "/v1/import/plan", may: managers, file: true, stream: true, limits: uploads,
			parameters: imports.HallParameters, repeatable: imports.Repeatable, serve: i.previewHall},
		{method: http.MethodPost, path: "/v1/import/accounts", may: managers, file: true, stream: true, limits: uploads,
			personal: true, audited: true, serve: i.findAccounts},
		{method: http.MethodPost, path: "/v1/import/guest-keys", may: managers, file: true, stream: true, limits: uploads,
			personal: true, serve: i.keyGuests},
		{method: http.MethodPost, path: "/v1/import/guest-record", may: managers, file: true, stream: true, limits: uploads,
			personal: true, serve: i.guestRecord},
		{method: http.MethodPost, path: "/v1/import/guest-links", may: managers, file: true, stream: true, limits: uploads,
			personal: true, serve: i.linkGuests},
		{method: http.MethodPost, path: workbooksPath, may: managers, file: true, stream: true, limits: uploads,
			personal: true, serve: i.writeWorkbook},
	}
}

func (i *importRoutes) preview(ctx context.Context, x *exchange) error {
	return i.serve(ctx, x, func(request imports.Request) (any, error) { return i.server.Preview(ctx, request) })
}

func (i *importRoutes) confirm(ctx context.Context, x *exchange) error {
	return i.serve(ctx, x, func(request imports.Request) (any, error) { return i.server.Import(ctx, request) })
}

func (i *importRoutes) previewHall(ctx context.Context, x *exchange) error {
	return i.serve(ctx, x, func(request imports.Request) (any, error) { return i.server.PreviewHall(ctx, request) })
}

func (i *importRoutes) findAccounts(ctx context.Context, x *exchange) error {
	return i.serve(ctx, x, func(request imports.Request) (any, error) { return i.server.FindAccounts(ctx, request) })
}

func (i *importRoutes) keyGuests(ctx context.Context, x *exchange) error {
	return i.serve(ctx, x, func(request imports.Request) (any, error) { return i.server.KeyGuests(ctx, request) })
}

func (i *importRoutes) guestRecord(ctx context.Context, x *exchange) error {
	return i.serve(ctx, x, func(request imports.Request) (any, error) { return i.server.GuestRecord(ctx, request) })
}

func (i *importRoutes) linkGuests(ctx context.Context, x *exchange) error {
	return i.serve(ctx, x, func(request imports.Request) (any, error) { return struct{}{}, i.server.LinkGuests(ctx, request) })
}

func (i *importRoutes) writeWorkbook(ctx context.Context, x *exchange) error {
	var file []byte
	err := i.receive(ctx, x, func(request imports.Request) (err error) {
		file, err = i.server.Workbook(ctx, request)
		return err
	})
	if err != nil {
		return err
	}

	x.header.Set("Content-Type", workbookType)
	x.setLength(int64(len(file)))
	x.output = file
	return nil
}

// serve is like receive, but responds with the result of work as JSON.
func (i *importRoutes) serve(ctx context.Context, x *exchange, work func(imports.Request) (any, error)) error {
	var answer any
	err := i.receive(ctx, x, func(request imports.Request) (err error) {
		answer, err = work(request)
		return err
	})
	return x.answer(answer, err)
}

// receive reads the uploaded file, and calls work. The request counts towards admission.Uploads until the response has
// been written, which also bounds the memory of responses that clients don't read.
func (i *importRoutes) receive(ctx context.Context, x *exchange, work func(imports.Request) error) error {
	// Uploading, comparing and importing each have their own timeout, and together they can exceed the server's
	// WriteTimeout. So remove the write deadline until the response is ready.
	connection := http.NewResponseController(x.writer)
	_ = connection.SetWriteDeadline(time.Time{})
	defer func() { _ = connection.SetWriteDeadline(time.Now().Add(writeTimeout)) }()

	touched := make(touchedContacts)
	defer touched.addTo(x)

	user, err := i.check(ctx, x)
	if err != nil {
		return x.closeAfter(err)
	}

	file, err := imports.ReadFile(x.request, connection)
	if err != nil {
		return x.closeAfter(err)
	}
	x.isRead = true

	verify := func(ctx context.Context) error { return i.authenticator.verifyAgain(ctx, x) }
	err = work(imports.Request{User: user, Pass: &x.pass, File: file, Query: x.query, Verify: verify, Audit: touched.add})
	if dems.CodeOf(err) != dems.Unauthenticated {
		// verifyAgain sets this header when the token expires. If that happens in the middle of an import, the error is
		// Indeterminate instead of Unauthenticated, so the header doesn't belong in the response.
		x.header.Del("Www-Authenticate")
	}
	return err
}

// touchedContacts has the IDs of the contacts that an import has read or changed, by what it has done with them.
type touchedContacts map[string]map[string]bool

func (t touchedContacts) add(verb string, customer dems.UserID) {
	if t[verb] == nil {
		t[verb] = make(map[string]bool)
	}
	t[verb][customer.String()] = true
}

// addTo puts the IDs into the audit trail. An import without contacts needs no line there, because the history has it.
func (t touchedContacts) addTo(x *exchange) {
	x.skipsAudit = len(t) == 0
	for _, verb := range slices.Sorted(maps.Keys(t)) {
		x.auditCustomers(verb, slices.Sorted(maps.Keys(t[verb])))
	}
}

// closeAfter returns err, and arranges for an HTTP/1 connection to be closed after the response. That avoids reading
// the rest of a large body. HTTP/2 can abandon a body without closing the connection.
func (x *exchange) closeAfter(err error) error {
	if x.request.ProtoMajor == 1 {
		x.header.Set("Connection", "close")
	}
	return err
}

// check returns the manager who sent the upload, and validates the headers that describe the file.
func (i *importRoutes) check(ctx context.Context, x *exchange) (dems.UserID, error) {
	if err := x.requireUser(); err != nil {
		return dems.UserID{}, err
	}

	ctx, cancel := context.WithTimeout(ctx, i.deadline)
	defer cancel()

	user, _, err := i.catalogue.userOf(ctx, x)
	if err != nil {
		return dems.UserID{}, err
	}
	if !user.IsManager() { // if authentication is off, the role hasn't been checked yet
		return dems.UserID{}, dems.Errorf(dems.ForbiddenRole, "Only managers can upload files.")
	}
	return user, imports.CheckHead(x.request)
}

// describeCluster returns a function for imports.Config.Describe.
func describeCluster(c Cluster, names *knownCatalogue) func(context.Context) (dems.Catalogue, error) {
	return func(ctx context.Context) (dems.Catalogue, error) {
		state, err := names.fresh(ctx)
		if err != nil {
			return dems.Catalogue{}, err
		}

		state.Cities, err = c.FreshCities(ctx)
		state.Level = uint8(c.Standing().Level) // current, because the catalogue has just been read
		return state.Catalogue, err
	}
}
