package main

import (
	"testing"
	"time"
)

func TestDevPassesItsElectionTimeoutToTheNodes(t *testing.T) {
	d := newTestDev(t)
	prepare(t, d)
	for timeout, wantTolerance := range map[string]time.Duration{"500ms": 0, "2s": 1500 * time.Millisecond} {
		if err := d.electionTimeout.Set(timeout); err != nil {
			t.Fatal(err)
		}

		command, flags := nodeCommand()
		command.FParseErrWhitelist.UnknownFlags = true // the flags for logging belong to the root command
		if err := command.ParseFlags(d.nodeProcess("n1", planLayout(t, d)).args()); err != nil {
			t.Fatal(err)
		}
		if err := flags.parse(); err != nil {
			t.Fatal(err)
		}

		if flags.PauseTolerance != wantTolerance {
			t.Errorf("%s gives the node a tolerance of %v, want %v", timeout, flags.PauseTolerance, wantTolerance)
		}
	}
}
