package rest

import (
	"net/http"

	"dems"
	"dems/frontend/rest/internal/api"
)

// problem makes a refusal the response, in place of what was written before. Without a detail it
// gives the code's advice.
func (x *exchange) problem(detail string, refusal *dems.Result) {
	code := refusal.Code
	x.status = api.StatusOf(code)
	if x.status == http.StatusInternalServerError {
		code = dems.Internal
	}
	x.code = code
	if code == dems.Unavailable || code == dems.RateLimited {
		x.header.Set("Retry-After", retryAfterSeconds)
	}
	problem := code.Problem(x.status, detail).With(refusal)
	problem.Sequence = refusal.Sequence
	x.output = nil         // it may be shared
	_ = x.encode(&problem) // texts and numbers always have a JSON form
	x.header.Set("Content-Type", "application/problem+json")
}
