package rest

import (
	"context"
	"net/http"
	"time"

	"dems"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/imports"
	"dems/internal/feature"
)

// importRoutes check the head of an upload, and hand the file to package imports.
type importRoutes struct {
	server        *imports.Server
	catalogue     *knownCatalogue
	authenticator *authenticator
	deadline      time.Duration
}

// routes returns the routes that take a spreadsheet.
func (i *importRoutes) routes() []route {
	uploads := limits{admission.Uploads}
	return []route{
		{method: http.MethodPost, path: "/v1/import/preview", may: managers, file: true, stream: true, limits: uploads,
			parameters: imports.PreviewParameters, repeatable: imports.Repeatable, serve: i.preview},
		{method: http.MethodPost, path: "/v1/import", may: managers, file: true, stream: true, limits: uploads,
			parameters: imports.ImportParameters, repeatable: imports.Repeatable, serve: i.confirm},
		{method: http.MethodPost, path: "/v1/import/plan", may: managers, file: true, stream: true, limits: uploads,
			parameters: imports.HallParameters, repeatable: imports.Repeatable, serve: i.previewHall},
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

// serve reads the file of a request, and answers what work makes of it. The file counts until the answer is
// written, so answers that nobody reads are bounded, too.
func (i *importRoutes) serve(ctx context.Context, x *exchange, work func(imports.Request) (any, error)) error {
	// Each stage has its own time, and together they may take longer than other requests.
	connection := http.NewResponseController(x.writer)
	_ = connection.SetWriteDeadline(time.Time{})
	limitWriting := func() { _ = connection.SetWriteDeadline(time.Now().Add(writeTimeout)) }
	defer limitWriting()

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
	answer, err := work(imports.Request{User: user, Pass: &x.pass, File: file, Query: x.query, Verify: verify})
	if dems.CodeOf(err) != dems.Unauthenticated { // a token that ends halfway leaves the outcome unknown
		x.header.Del("Www-Authenticate")
	}

	limitWriting()
	return x.answer(answer, err)
}

// closeAfter returns an error after which the rest of the body is not worth reading.
func (x *exchange) closeAfter(err error) error {
	if x.request.ProtoMajor == 1 {
		x.header.Set("Connection", "close")
	}
	return err
}

// check checks who asks and what the head says of the file.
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
	if !user.IsManager() { // while authentication is off, nothing has checked that
		return dems.UserID{}, dems.Errorf(dems.ForbiddenRole, "Only managers can import files.")
	}
	return user, imports.CheckHead(x.request)
}

// describeCluster returns a function for imports.Config.Describe.
func describeCluster(c *fullCluster, names *knownCatalogue) func(context.Context) (dems.Catalogue, uint8, error) {
	return func(ctx context.Context) (dems.Catalogue, uint8, error) {
		state, err := names.fresh(ctx)
		if err != nil {
			return dems.Catalogue{}, 0, err
		}

		level := uint8(c.Standing().Level)
		if !state.isFixed { // the last poll may be older than the raise
			if level, err = levelWithCatalogue(ctx, c, level); err != nil {
				return dems.Catalogue{}, 0, err
			}
		}

		state.Cities, err = c.FreshCities(ctx)
		return state.Catalogue, level, err
	}
}

// levelWithCatalogue returns the level of a cluster that is known to have own types, given that of the last poll.
func levelWithCatalogue(ctx context.Context, c *fullCluster, polled uint8) (uint8, error) {
	if feature.Has(polled, feature.Seating) {
		return polled, nil
	}

	_, err := c.Browse(ctx, dems.Browse{Subject: dems.BrowsePlans})
	if dems.CodeOf(err) == dems.UpgradeRequired {
		return feature.Catalogue.Level(), nil
	}
	return feature.Seating.Level(), err
}
