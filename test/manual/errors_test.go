//go:build linux

package manual

import (
	"slices"
	"strings"
	"testing"

	"dems"
)

// writeErrors writes every code of the domain with the status that the OpenAPI document gives it.
func writeErrors(t *testing.T, d *document) {
	statuses := readAPI(t).statuses()
	codes := dems.Codes()
	slices.SortStableFunc(codes, func(a, b dems.Code) int {
		return strings.Compare(statuses[a.String()], statuses[b.String()])
	})

	d.paragraph("# Error codes")
	d.paragraph("An error is a [problem document](../coding/rest.md#errors). Decide by its `code`; its `detail` is for people,",
		"and often more specific than the advice below. [Retries and keys](../coding/retries.md) says which errors",
		"to retry. [demsctl](demsctl.md) has the exit statuses.")

	d.table("status", "code", "title", "advice")
	for _, c := range codes {
		if statuses[c.String()] == "" {
			t.Errorf("openapi.json has no response with the code %s", c)
		}

		advice := c.Advice()
		if c == dems.Unauthenticated {
			// The domain's sentence is for front ends without authentication only.
			advice = "Send a valid token in the header Authorization; where authentication is off, the header Dems-User."
		}
		d.row(statuses[c.String()], code(c.String()), c.Title(), advice)
	}
}

// statuses returns the HTTP status of each error code.
func (a api) statuses() map[string]string {
	var responses []message
	for _, response := range a.Components.Responses {
		responses = append(responses, response)
	}
	for _, r := range a.routes() {
		for _, response := range r.Responses {
			responses = append(responses, response)
		}
	}

	statuses := map[string]string{}
	for _, response := range responses {
		for _, part := range response.Content["application/problem+json"].Schema.AllOf {
			for _, name := range part.Properties["code"].Enum {
				statuses[name] = part.Properties["status"].Const.String()
			}
		}
	}
	return statuses
}
