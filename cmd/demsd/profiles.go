package main

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/pprof"
	"os"
	"time"

	"github.com/spf13/cobra"

	"dems/internal/program/socket"
)

// withProfiles adds --pprof-socket to command, which runs a node or a front end. A Unix socket cannot be reached over
// the network, so it needs no token. Profiles are therefore available even while the server is starting or has no
// majority.
func withProfiles(command *cobra.Command) *cobra.Command {
	path := command.Flags().String("pprof-socket", "",
		"serve Go pprof profiles on a Unix socket at this path, accessible only to root and the current user "+
			"(default: none)")

	serve := command.RunE
	command.RunE = func(command *cobra.Command, arguments []string) error {
		if *path != "" {
			stop, err := startProfiles(*path)
			if err != nil {
				return fmt.Errorf("--pprof-socket: %w", err)
			}
			defer stop()
		}
		return serve(command, arguments)
	}
	return command
}

func startProfiles(path string) (stop func(), err error) {
	listener, err := socket.Listen(path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, 0o600); err != nil { // also fails for an abstract socket, which any user could connect to
		_ = listener.Close() // the error from Chmod is the one to report
		return nil, err
	}

	mux := http.NewServeMux()
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}

	return startAll([]func(context.Context){func(ctx context.Context) {
		if err := serveUntil(ctx, server, listener, 0); err != nil {
			slog.Error("--pprof-socket is no longer served", "error", err)
		}
	}}), nil
}
