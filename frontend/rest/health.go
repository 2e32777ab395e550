package rest

import (
	"context"
	_ "embed"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
)

// openAPIDocument describes everything that is served.
//
//go:embed openapi.json
var openAPIDocument []byte

// serveLive serves /livez, which shows only that the process responds.
func serveLive(_ context.Context, x *exchange) error {
	x.header.Set("Content-Type", "text/plain; charset=utf-8")
	x.output = append(x.output, "ok"...)
	return nil
}

// checksPeriod is how long the results of the readiness checks are cached.
const checksPeriod = 100 * time.Millisecond

// monitoring serves /readyz and /metrics. It caches the results of the readiness checks, because they contact every
// node, and /readyz needs no token.
type monitoring struct {
	cluster  readinessSource
	registry *prometheus.Registry
	deadline time.Duration

	mu      sync.Mutex
	at      time.Time
	results []frontend.Check
}

type readinessSource interface {
	standingSource
	Checks(ctx context.Context) []frontend.Check
}

func (m *monitoring) check(ctx context.Context) []frontend.Check {
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Since(m.at) > checksPeriod {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), m.deadline)
		defer cancel()
		m.results, m.at = m.cluster.Checks(ctx), time.Now()
	}
	return m.results
}

// ready serves /readyz, which shows whether the front end can write. The response lists the individual checks if one
// has failed, or if the query has verbose.
func (m *monitoring) ready(ctx context.Context, x *exchange) error {
	verbose := x.query.Has("verbose")
	if value := x.query.Get("verbose"); value != "" && !strings.EqualFold(value, "true") && value != "1" {
		return api.Malformed("verbose must either have no value or be true.")
	}
	failed, hasSurvivor := false, false
	for _, check := range m.check(ctx) {
		hasSurvivor = hasSurvivor || strings.HasSuffix(check.Name, " "+string(cluster.Survivor))
		line := "[+]" + check.Name + " ok"
		switch {
		case check.Err != nil:
			failed = true
			line = "[-]" + check.Name + " failed: " + check.Err.Error()
		case check.Warning != "":
			line = "[!]" + check.Name + ": " + check.Warning
		}
		x.output = append(x.output, strings.Join(strings.Fields(line), " ")+"\n"...) // on one line
	}
	if standing := m.cluster.Standing(); failed && !hasSurvivor && !standing.InTouch && standing.Outdated == nil {
		// The front end may have an outdated list of nodes. That hint would mislead if a node reports cluster.Survivor,
		// because the majority is then missing for another reason: too many nodes have lost their data. The same
		// goes for nodes that are too old.
		x.output = append(x.output, "[!]members: No majority confirms them. "+frontend.NodesHint+"\n"...)
	}

	x.header.Set("Content-Type", "text/plain; charset=utf-8")
	switch {
	case failed:
		x.status = http.StatusServiceUnavailable
		x.header.Set("Retry-After", retryAfterSeconds)
		x.output = append(x.output, "readyz check failed\n"...)
	case verbose:
		x.output = append(x.output, "readyz check passed\n"...)
	default:
		x.output = append(x.output[:0], "ok"...)
	}
	return nil
}

// showMetrics serves the metrics of the registry.
func (m *monitoring) showMetrics(_ context.Context, x *exchange) error {
	promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{DisableCompression: true}).ServeHTTP(x, x.request)
	return nil
}
