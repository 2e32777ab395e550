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
	d.paragraph("The API returns each error as a [problem document](../coding/rest.md#errors).",
		"Its `detail` is often more specific than the default message below.",
		"To find out which errors to retry, see [Retries and idempotency keys](../coding/retries.md).",
		"For the exit statuses of the command-line client, see [demsctl](demsctl.md).")

	d.table("Status", "Code", "Default message")
	for _, c := range codes {
		if statuses[c.String()] == "" {
			t.Errorf("openapi.json has no response with the code %s", c)
		}

		advice := c.Advice()
		if c == dems.Unauthenticated {
			// The domain's sentence is for front ends without authentication only.
			advice = "Send a valid token in the Authorization header. If authentication is off, send the Dems-User header instead."
		}
		d.row(statuses[c.String()], code(c.String()), advice)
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
