// Command demsmirror keeps a SQL copy of a DEMS cluster's events, orders and tickets, in SQLite or PostgreSQL. It is a
// program of its own so that demsd and demsctl need neither driver.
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
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr, cli.Getenv))
}
