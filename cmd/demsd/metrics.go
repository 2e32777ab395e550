package main

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"dems/internal/network/connlimit"
)

const (
	// maxMetricsConnections is how many connections a node's HTTP port keeps. Only monitoring uses it.
	maxMetricsConnections = 64
	// descriptorsPerMetricsConnection is how many file descriptors the process must be allowed for each of
	// them. The rest is for the data folder: a node that cannot open a file there stops.
	descriptorsPerMetricsConnection = 16
)

// serveMetrics serves /metrics until the context ends.
func serveMetrics(ctx context.Context, address string, registry *prometheus.Registry) error {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("serve metrics on %s: %w", address, err)
	}

	logger := slog.With("metrics", listener.Addr())
	share := max(connlimit.Descriptors()/descriptorsPerMetricsConnection, 1)
	limits := connlimit.Limits{Total: min(maxMetricsConnections, share)}

	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	server := &http.Server{
		Handler: mux, ConnState: connlimit.Enforce(limits, logger), ErrorLog: connlimit.ErrorLog(logger),
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 5 * time.Second, WriteTimeout: 10 * time.Second,
	}
	return serveUntil(ctx, server, listener, time.Second)
}
