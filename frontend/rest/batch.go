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

// batchRoute checks the head of a batch request, and hands the rest to package batch.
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

// serve serves a stream of operations. An error before the first line is the response, as for any
// other request.
func (b *batchRoute) serve(ctx context.Context, x *exchange) error {
	if x.request.ProtoMajor == 1 { // if the stream ends early, the rest of its body must not pass for a request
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

	x.begun = true
	outcome, err := b.streams.Serve(ctx, batch.Request{
		HTTP: x.request, Writer: x.writer, By: x.by, Token: x.token, Pass: &x.pass, Known: known,
		Failures: x.route.failures,
	})
	x.isCounted = err == nil
	x.sent, x.code, x.failure = outcome.Sent, outcome.Code, outcome.Failure
	return err
}

// requireUser refuses a request that names nobody while authentication is off.
func (x *exchange) requireUser() error {
	if x.by == "" {
		x.header.Set("Www-Authenticate", `Dems-User realm="dems"`)
		return &dems.Error{Code: dems.Unauthenticated}
	}
	return nil
}

// userOf returns the user of a request, who must be of one of the cluster's cities, and the known catalogue.
func (k *knownCatalogue) userOf(ctx context.Context, x *exchange) (dems.UserID, dems.Catalogue, error) {
	user, valid := dems.ParseUserID(x.by)
	known, err := k.get(ctx, user.City)
	if err == nil && (!valid || !known.Cities.Has(user.City)) {
		_, err = known.Parse(dems.Request{Op: dems.BookEvent.String(), By: x.by}) // it explains the user
	}
	return user, known, err
}

// checkLinesType refuses a body that is not uncompressed NDJSON in an encoding of Unicode.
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
