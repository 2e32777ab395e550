package main

import (
	"context"
	"io"
	"testing"
	"testing/synctest"

	"dems/test/fakecluster"
)

// runInBubble is like run, but a timeout expires only when demsctl and the front ends all wait. The
// caller is in a synctest bubble; the front ends were started outside of it.
func runInBubble(ctx context.Context, t *testing.T, arguments []string, stdout, stderr io.Writer,
	getenv func(string) string, frontEnds ...*fakecluster.FrontEnd) int {
	p := &program{stdout: stdout, stderr: stderr, getenv: getenv, transport: fakecluster.PipesTo(t, frontEnds...)}
	defer synctest.Wait() // for the front ends
	return exitStatus(p.execute(ctx, newRoot(p), arguments))
}
