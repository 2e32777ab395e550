package rest

import (
	"net/http"
	"testing"

	"dems"
	"dems/frontend/rest/internal/api"
)

// Send exports the helper send to package rest_test. Tests that use package fakecluster have to be there, because
// fakecluster imports this package.
func Send(t *testing.T, h *Handler, method, target, user, body string, headers ...string) (*http.Response, string) {
	t.Helper()
	c := call{method: method, target: target, user: user, body: body, headers: headers}
	if target == batchPath {
		c.contentType = api.LinesType
	}
	return send(t, h, c)
}

// ValidCall returns a well-formed request for an operation, as in "GET /v1/types", and its body.
func ValidCall(op dems.Op) (request, body string) {
	c := validCalls[op.String()]
	return c.method + " " + c.target, c.body
}
