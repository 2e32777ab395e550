//go:build linux

package sweep

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/sweep/instrument"
)

// fixedCases has one case for each fault. All stop or slow every sale unless the followers depose their leader. The
// functions are under node/, so that few packages have to be compiled again.
var fixedCases = []string{
	"leader:error:node/election.Member.Propose",
	"leader:hang:node/election.Member.MustLead",
	"leader:panic:node/internal/ordering.Timekeeper.propose",
	"leader:slow:node/internal/ordering.Timekeeper.stamp",
}

// onBusyMachine shows that sales recover, but not how soon. A write that waits for tripwire.Delay still counts as slow.
var onBusyMachine = limits{resume: time.Minute, slow: 2 * time.Minute, latency: 400 * time.Millisecond, read: time.Minute}

func TestBrokenLeaderLosesLeadership(t *testing.T) {
	program, functions := build(t, ".", func(name string) bool {
		return slices.ContainsFunc(fixedCases, func(text string) bool { return strings.HasSuffix(text, ":"+name) })
	})
	r := runner{program: program, logs: filepath.Join(os.TempDir(), "dems-sweep")}

	for _, text := range fixedCases {
		t.Run(strings.Split(text, ":")[1], func(t *testing.T) {
			t.Parallel()
			c, err := parseCase(text, 3, functions)
			harness.MustSucceed(t, err)

			// On a busy machine, the node can lose an election just before its fault begins.
			o := r.run(t, c, onBusyMachine)
			for retries := 2; retries > 0 && !o.wasHit() && !o.hasFailed(); retries-- {
				o = r.run(t, c, onBusyMachine)
			}

			switch {
			case o.hasFailed():
				t.Errorf("%v\nThe logs are in %s.", o, o.logs)
			case !o.wasHit():
				t.Errorf("the leader never called the function: %v", o)
			case o.elections == 0 || o.lastLeader == o.firstLeader:
				t.Errorf("the faulty node still leads: %v", o)
			}
		})
	}
}

func TestParseCase(t *testing.T) {
	functions := []instrument.Function{
		{Name: "node.Open", ReturnsError: true},
		{Name: "node/storage.Open", ReturnsError: true},
		{Name: "cluster.Batch.Level"},
	}
	wantFunctions := map[string]string{ // "" if the case is rejected
		"leader:error:node.Open":     "node.Open",
		"follower:hang:storage.Open": "node/storage.Open",
		"leader:panic:Batch.Level":   "cluster.Batch.Level",
		"leader:error:Batch.Level":   "", // it returns no error
		"leader:slow:Open":           "", // ambiguous
		"leader:slow:evel":           "",
		"leader:record:node.Open":    "",
		"node.Open":                  "",
	}
	for text, want := range wantFunctions {
		if got, err := parseCase(text, 3, functions); got.function != want || (err == nil) != (want != "") {
			t.Errorf("%s: got %q and the error %v, want %q", text, got.function, err, want)
		}
	}
}
