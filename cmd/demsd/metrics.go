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
	// maxMetricsConnections limits the connections to a node's --metrics-listen port, which only monitoring uses.
	maxMetricsConnections = 64
	// descriptorsPerMetricsConnection also limits those connections to one sixteenth of the process's file descriptors.
	// The rest are reserved for the data directory, because a node stops if it cannot open a file there.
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
