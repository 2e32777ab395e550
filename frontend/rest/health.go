package rest

import (
	"context"
	_ "embed"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"dems/cluster"
	"dems/frontend"
)

// openAPIDocument describes everything that is served.
//
//go:embed openapi.json
var openAPIDocument []byte

// openAPI serves the description of the interface.
func (h *Handler) openAPI(_ context.Context, x *exchange) error {
	x.header.Set("Content-Type", jsonType)
	x.output = append(x.output, openAPIDocument...)
	return nil
}

// live says that the process answers.
func (h *Handler) live(_ context.Context, x *exchange) error {
	x.header.Set("Content-Type", "text/plain; charset=utf-8")
	x.output = append(x.output, "ok"...)
	return nil
}

// checksPeriod is how long the results of the checks are used again.
const checksPeriod = 100 * time.Millisecond

// checks are the last results of the checks. All who ask share them, because the checks ask every
// node, and anybody may ask for them.
type checks struct {
	mu      sync.Mutex
	at      time.Time
	results []frontend.Check
}

func (h *Handler) check(ctx context.Context) []frontend.Check {
	h.checks.mu.Lock()
	defer h.checks.mu.Unlock()
	if time.Since(h.checks.at) > checksPeriod {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), h.config.Deadline)
		defer cancel()
		h.checks.results, h.checks.at = h.cluster.Checks(ctx), time.Now()
	}
	return h.checks.results
}

// ready reports whether the front end can write. The checks are listed when it cannot, or on request.
func (h *Handler) ready(ctx context.Context, x *exchange) error {
	verbose := x.query.Has("verbose")
	if value := x.query.Get("verbose"); value != "" && !strings.EqualFold(value, "true") && value != "1" {
		return malformed("verbose takes no value, or true.")
	}
	failed, hasSurvivor := false, false
	for _, check := range h.check(ctx) {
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
	if failed && !hasSurvivor && !h.standing().InTouch { // other addresses do not help a survivor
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
func (h *Handler) showMetrics(_ context.Context, x *exchange) error {
	promhttp.HandlerFor(h.config.Registry, promhttp.HandlerOpts{DisableCompression: true}).ServeHTTP(x, x.request)
	return nil
}
