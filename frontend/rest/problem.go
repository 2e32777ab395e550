package rest

import (
	"net/http"

	"dems"
	"dems/frontend/rest/internal/api"
)

// problem makes a problem the response, in place of what was written before. Without a detail it
// gives the code's advice.
func (x *exchange) problem(code dems.Code, detail string, sequence uint64) {
	x.status = api.StatusOf(code)
	if x.status == http.StatusInternalServerError {
		code = dems.Internal
	}
	x.code = code
	if code == dems.Unavailable || code == dems.RateLimited {
		x.header.Set("Retry-After", retryAfterSeconds)
	}
	problem := code.Problem(x.status, detail)
	problem.Sequence = sequence
	x.output = x.output[:0]
	_ = x.encode(&problem) // texts and numbers always have a JSON form
	x.header.Set("Content-Type", "application/problem+json")
}
