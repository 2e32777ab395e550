package rest

import (
	"context"
	"mime"
	"net/http"
	"time"

	"dems"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/batch"
)

const batchPath = "/v1/batch"

// batchRoute checks the headers of a batch request, and leaves the body to package batch.
type batchRoute struct {
	streams   *batch.Server
	catalogue *knownCatalogue
	deadline  time.Duration
}

// routes returns the route of batch streams.
func (b *batchRoute) routes() []route {
	return []route{
		{method: http.MethodPost, path: batchPath, may: people, stream: true, limits: limits{admission.Streams}, serve: b.serve},
	}
}

// serve serves a batch stream. An error that occurs before the first line is read becomes an ordinary error response.
func (b *batchRoute) serve(ctx context.Context, x *exchange) error {
	if x.request.ProtoMajor == 1 { // if the stream ends early, its unread body must not be parsed as a request
		x.header.Set("Connection", "close")
	}
	if err := x.requireUser(); err != nil {
		return err
	}
	if err := checkLinesType(x.request.Header); err != nil {
		return err
	}

	timely, cancel := context.WithTimeout(ctx, b.deadline)
	defer cancel()
	_, known, err := b.catalogue.userOf(timely, x)
	if err != nil {
		return err
	}

	x.begun = true // from here on, package batch writes the response itself
	outcome, err := b.streams.Serve(ctx, batch.Request{
		HTTP: x.request, Writer: x.writer, By: x.by, Token: x.token, Pass: &x.pass, Known: known,
		Failures: x.route.failures,
	})
	x.isCounted = err == nil
	x.sent = outcome.Sent
	x.code = outcome.Code
	x.failure = outcome.Failure
	return err
}

// requireUser rejects a request without a user. That can happen only if authentication is off and Dems-User is missing.
func (x *exchange) requireUser() error {
	if x.by == "" {
		x.header.Set("Www-Authenticate", `Dems-User realm="dems"`)
		return &dems.Error{Code: dems.Unauthenticated}
	}
	return nil
}

// userOf returns the request's user and the known catalogue. It returns an error unless the user ID is well formed and
// belongs to one of the cluster's cities.
func (k *knownCatalogue) userOf(ctx context.Context, x *exchange) (dems.UserID, dems.Catalogue, error) {
	user, valid := dems.ParseUserID(x.by)
	known, err := k.get(ctx, user.City)
	if err == nil && (!valid || !known.Cities.Has(user.City)) {
		// Parse checks the user first, so any operation yields the usual error for an invalid user ID.
		_, err = known.Parse(dems.Request{Op: dems.BookEvent.String(), By: x.by})
	}
	return user, known, err
}

// checkLinesType returns an error unless header describes uncompressed NDJSON in a Unicode encoding.
func checkLinesType(header http.Header) error {
	mediaType, parameters, err := mime.ParseMediaType(header.Get("Content-Type"))
	if err != nil || mediaType != api.LinesType || len(header["Content-Type"]) != 1 {
		return dems.Errorf(dems.UnsupportedMediaType, "Send a batch as %s, with one JSON object per line.", api.LinesType)
	}

	asJSON := http.Header{
		"Content-Type":     {mime.FormatMediaType(jsonType, parameters)},
		"Content-Encoding": header["Content-Encoding"],
	}
	if _, err := checkMediaType(asJSON); err != nil {
		return dems.Errorf(dems.UnsupportedMediaType,
			"Send a batch uncompressed and in UTF-8, as %s with no parameter other than charset.", api.LinesType)
	}
	return nil
}
