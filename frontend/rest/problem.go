package rest

import (
	"net/http"

	"dems"
	"dems/frontend/rest/internal/api"
)

// problem replaces the buffered response with an RFC 9457 error response for refusal. If detail is empty, it uses the
// default advice for the error code.
func (x *exchange) problem(detail string, refusal *dems.Result) {
	code := refusal.Code
	x.status = api.StatusOf(code)
	if x.status == http.StatusInternalServerError {
		code = dems.Internal
	}
	x.code = code
	if (code == dems.Unavailable || code == dems.RateLimited) && x.header["Retry-After"] == nil {
		x.header.Set("Retry-After", retryAfterSeconds)
	}
	problem := code.Problem(x.status, detail).With(refusal)
	problem.Sequence = refusal.Sequence
	x.output = nil         // don't reuse the buffer, which other requests may share (see showShared)
	_ = x.encode(&problem) // encoding strings and numbers can't fail
	x.header.Set("Content-Type", "application/problem+json")
}
