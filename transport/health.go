package transport

import (
	"context"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"dems"
	"dems/cluster"
	"dems/internal/program/safetext"
)

const (
	// maxProblems is the maximum number of problems that a node may report: one for each city's log, plus room for all
	// other kinds.
	maxProblems = dems.MaxCities + 32
)

var healthRPC = unary("health", nothingFields, healthFields,
	func(handler Handler, ctx context.Context, _ nothing) (cluster.Health, error) {
		health, err := handler.Health(ctx)
		health.Problems = asLines(health.Problems)
		return health, err
	})

// Health implements cluster.HealthReporter.
func (r *Replica) Health(ctx context.Context) (cluster.Health, error) {
	return healthRPC.ask(ctx, r, nothing{})
}

func healthFields(c *cluster.Codec, health *cluster.Health) {
	cluster.List(c, &health.Problems, maxProblems, 1, problemFields)
	cluster.List(c, &health.Silent, cluster.MaxRegistrations, 1, (*cluster.Codec).Node)
}

func problemFields(c *cluster.Codec, problem *cluster.Problem) {
	cluster.Text(c, &problem.Code, cluster.MaxNameBytes)
	cluster.Text(c, &problem.Detail, safetext.MaxDetailBytes)
	c.Check(isLine(string(problem.Code)) && isLine(problem.Detail), "a problem that is no line of text")
}

// asLines returns a copy of problems with each Detail converted by oneLine, so that problemFields accepts them.
func asLines(problems []cluster.Problem) []cluster.Problem {
	problems = slices.Clone(problems)
	for i := range problems {
		problems[i].Detail = oneLine(problems[i].Detail)
	}
	return problems
}

// isLine reports whether text is valid UTF-8 without control characters, and thus safe in JSON, in logs and on
// terminals.
func isLine(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, unicode.IsControl)
}

// oneLine converts text so that it satisfies isLine and has at most safetext.MaxDetailBytes.
func oneLine(text string) string { return safetext.OneLine(text, safetext.MaxDetailBytes) }

// CertificateExpiry returns the expiry time of the certificate that the endpoint presents on new connections, or of its
// CA if that is earlier.
func (e *Endpoint) CertificateExpiry() time.Time { return e.config.Credentials.NotAfter() }

// CertificateProblems returns the Problems of the endpoint's credentials.
func (e *Endpoint) CertificateProblems() []cluster.Problem { return e.config.Credentials.Problems() }
