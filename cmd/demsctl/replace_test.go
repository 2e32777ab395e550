package main

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"dems/cmd/internal/cli"
	"dems/test/fakecluster"
)

func TestReplaceWaitsWhileFrontEndsFail(t *testing.T) {
	_, frontEnd := fakecluster.New(t)
	frontEnd.Fault(fakecluster.None, fakecluster.None, fakecluster.None, fakecluster.BadGateway, fakecluster.NotOurs)
	synctest.Test(t, func(t *testing.T) {
		var output, complaints bytes.Buffer
		arguments := []string{"cluster", "replace", "n2", "--timeout", "50ms"}
		status := runInBubble(t.Context(), t, arguments, &output, &complaints, environment(t, frontEnd), frontEnd)
		if status != 0 || output.String() != "Replaced: n2 is healthy, incarnation 2, a voting member\n" {
			t.Errorf("exit status %d: %s%s", status, output.String(), complaints.String())
		}
	})
}

// TestReplaceNodeInQuarantine shows that a removed node is listed with its next incarnation, and
// returns as that one.
func TestReplaceNodeInQuarantine(t *testing.T) {
	cluster, frontEnd := fakecluster.New(t)
	for range 4 { // the last conviction leads to quarantine
		if err := cluster.Convict("n2"); err != nil {
			t.Fatal(err)
		}
		for range 3 { // removed, added again, promoted to a voter
			cluster.Status(t.Context())
		}
	}
	var output, complaints bytes.Buffer
	for _, arguments := range [][]string{{"cluster", "status"}, {"cluster", "replace", "n2"}} {
		if status := run(t.Context(), arguments, nil, &output, &complaints, environment(t, frontEnd)); status != 0 {
			t.Errorf("%v: exit status %d: %s", arguments, status, complaints.String())
		}
	}
	for _, want := range []string{"n2    5            incorrect  none", "Replaced: n2 is healthy, incarnation 5, a voting member"} {
		if !strings.Contains(output.String(), want) {
			t.Errorf("%q is not in\n%s", want, output.String())
		}
	}
}

func TestInterruptedReplaceSaysThatItGoesOn(t *testing.T) {
	_, frontEnd := fakecluster.New(t)
	ctx, cancel := context.WithCancel(t.Context())
	complaints := &watcher{written: func(text string) {
		if strings.Contains(text, "n2 is incorrect") {
			cancel()
		}
	}}
	p := &cli.Program{Stdout: io.Discard, Stderr: complaints, Getenv: environment(t, frontEnd), Chatty: true}
	status := cli.ExitStatus(execute(p, ctx, newRoot(p), []string{"cluster", "replace", "n2"}))
	if status != cli.ExitIndeterminate || !strings.Contains(complaints.text.String(), "This continues in the background") {
		t.Errorf("exit status %d: %s", status, complaints.text.String())
	}
}
