// Command demsctl is the command-line client for DEMS. It runs the operations of managers, customers, shops and door
// staff, shows the cluster's status and logs, and runs load tests and failure drills. Except in drills, it reaches the
// cluster only through front ends.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"dems/cmd/internal/cli"
	"dems/internal/program/crash"
)

func main() {
	crash.BySignal()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal terminates the process immediately
	os.Exit(run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr, cli.Getenv))
}
