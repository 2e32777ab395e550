package main

import (
	"context"
	"io"
	"testing"
	"testing/synctest"

	"dems/cmd/internal/cli"
	"dems/test/fakecluster"
)

// runInBubble is like run, but a timeout expires only when demsctl and the front ends all wait. The
// caller is in a synctest bubble; the front ends were started outside of it.
func runInBubble(ctx context.Context, t *testing.T, arguments []string, stdout, stderr io.Writer,
	getenv func(string) string, frontEnds ...*fakecluster.FrontEnd) int {
	p := &cli.Program{Stdout: stdout, Stderr: stderr, Getenv: getenv, Transport: fakecluster.PipesTo(t, frontEnds...)}
	defer synctest.Wait() // for the front ends
	return cli.ExitStatus(execute(p, ctx, newRoot(p), arguments))
}
