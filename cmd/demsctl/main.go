// Command demsctl is the command line of DEMS: the operations of managers, customers, shops and doors,
// a look at the cluster and its logs, a load generator, and failure drills. It talks to front ends and,
// but for drills, to nothing else.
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
	os.Exit(run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr, cli.Getenv))
}
