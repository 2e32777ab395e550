package main

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/cmd/internal/cli"
	"dems/test/fakecluster"
)

// newSoldPlay returns a cluster in which Ann has three tickets for TOR:hamlet, in two orders, and Bob has two. The next
// performance has room only for Ann.
func newSoldPlay(t *testing.T) *theatre {
	t.Helper()
	s := &theatre{t: t, frontEnd: newFrontEnd(t)}
	s.getenv = environment(t, s.frontEnd, "DEMS_USER", "TORM0001")
	for _, line := range []string{
		"event add seminar/TOR:hamlet --title Hamlet --date 2098-01-01 --capacity 9 --seats-per-customer 4",
		"event add seminar/TOR:next --title Hamlet --date 2098-01-02 --capacity 3",
		"event add seminar/TOR:large --date 2098-01-03 --capacity 9",
		"order put a seminar/TOR:hamlet=2 --customer TORC:ann",
		"order put b seminar/TOR:hamlet=1 --customer TORC:ann",
		"order put c seminar/TOR:hamlet=2 --customer TORC:bob",
	} {
		s.do(cli.ExitDone, line)
	}
	return s
}

func TestRemovalWaitsInATerminal(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		arguments   string
		piped       bool          // standard input is not a terminal
		interrupted bool          // the user presses Ctrl-C at the end of wait
		wait        time.Duration // how long the command takes
		shown       []string      // on standard error
		status      int
		stays       bool // the event exists afterwards
	}{
		"rebook": {arguments: "TOR:hamlet --idempotency-key k", wait: 10 * time.Second,
			shown: []string{"Hamlet", "2098-01-01", "cancel 2 tickets", "move 3 tickets", "2 customers", "Ctrl-C"}},
		"cancel": {arguments: "TOR:hamlet --bookings cancel", wait: 10 * time.Second, shown: []string{"cancel 5 tickets"}},
		"target": {arguments: "TOR:hamlet --to TOR:large", wait: 10 * time.Second, shown: []string{"move 5 tickets"}},
		"no preview": {arguments: "TOR:hamlet --to TOR:missing", wait: 10 * time.Second,
			shown: []string{"5 tickets", "event_not_found"}, status: cli.ExitRefused, stays: true},
		"interrupted": {arguments: "TOR:hamlet", interrupted: true, wait: 9 * time.Second,
			shown: []string{"nothing was changed"}, status: cli.ExitRefused, stays: true},
		"yes":        {arguments: "TOR:hamlet --yes"},
		"script":     {arguments: "TOR:hamlet", piped: true},
		"no tickets": {arguments: "TOR:next"},
		"dry run":    {arguments: "TOR:hamlet --dry-run", stays: true},
		"refuse":     {arguments: "TOR:hamlet --bookings refuse", status: cli.ExitRefused, stays: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSoldPlay(t)
			var stderr strings.Builder
			p := &cli.Program{Stdout: io.Discard, Stderr: &stderr, Getenv: s.getenv}
			if !test.piped {
				p.Stdin = typing(t, "")
			}

			synctest.Test(t, func(t *testing.T) {
				p.Transport = fakecluster.PipesTo(t, s.frontEnd)
				ctx, interrupt := context.WithCancel(t.Context())
				defer interrupt()
				if test.interrupted {
					time.AfterFunc(test.wait, interrupt)
				}

				start := time.Now()
				status := cli.ExitStatus(execute(p, ctx, newRoot(p), splitWords("event remove seminar/"+test.arguments)))
				if took := time.Since(start); status != test.status || took != test.wait {
					t.Errorf("exit status %d after %v, want %d after %v:\n%s", status, took, test.status, test.wait, &stderr)
				}
				synctest.Wait() // for the front end
			})

			wantAll(t, stderr.String(), test.shown...)
			status := cli.ExitRefused
			if test.stays {
				status = cli.ExitDone
			}
			s.do(status, "event show seminar/"+strings.Fields(test.arguments)[0])
		})
	}
}
