package drill

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/drill/report"
)

// play runs a drill of a fake cluster in virtual time, and returns its report.
func play(t *testing.T, nodes int, config Config, set func(w *fakeCluster, d *drill)) (*report.Report, *fakeCluster) {
	t.Helper()
	var got *report.Report
	var cluster *fakeCluster
	synctest.Test(t, func(t *testing.T) {
		w := newFakeCluster(t, nodes)
		d := w.drill(config)
		if set != nil {
			set(w, d)
		}
		var err error
		if got, err = d.run(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.stop()
		cluster = w
	})
	return got, cluster
}

// expectPassed checks that a drill passed with that many rounds.
func expectPassed(t *testing.T, r *report.Report, rounds int) {
	t.Helper()
	if !r.Passed {
		t.Errorf("objections: %q", r.Objections())
		for _, invariant := range r.Invariants {
			for _, example := range invariant.Examples {
				t.Errorf("%s: %s", invariant.Name, example)
			}
		}
	}
	if len(r.Rounds) != rounds {
		t.Errorf("%d rounds, want %d", len(r.Rounds), rounds)
	}
	for _, round := range r.Rounds {
		if round.At <= 0 || round.HealedAt < round.At || round.EndedAt < round.HealedAt || round.What == "" {
			t.Errorf("round %+v", round)
		}
	}
}

// broken returns how often an invariant was broken.
func broken(r *report.Report, of invariant) (uint64, string) {
	for _, i := range r.Invariants {
		if i.Name == invariants[of].Name {
			return i.Broken, strings.Join(i.Examples, "\n")
		}
	}
	return 0, ""
}

// expectBroken checks that exactly these invariants are broken, and that an example of the first
// one has the text.
func expectBroken(t *testing.T, r *report.Report, said string, wanted ...invariant) {
	t.Helper()
	if r.Passed {
		t.Error("the drill has passed")
	}
	for of := range invariantCount {
		count, examples := broken(r, of)
		if (count > 0) != slices.Contains(wanted, of) {
			t.Errorf("%s: broken %d times: %s", invariants[of].Name, count, examples)
		}
	}
	if _, examples := broken(r, wanted[0]); !strings.Contains(examples, said) {
		t.Errorf("%s: %q is not in: %s", invariants[wanted[0]].Name, said, examples)
	}
}

// TestScenarios runs some rounds of each scenario and checks the actions.
func TestScenarios(t *testing.T) {
	for _, test := range []struct {
		scenario string
		rounds   int
		nodes    int
		want     []string
	}{
		{"leader-kill", 2, 3, []string{"end faults", "kill n1", "start n1", "kill n2", "start n2", "heal", "end faults"}},
		{"node-kill", 3, 3, []string{"end faults", "kill n3", "start n3", "kill n2", "start n2", "kill n1", "start n1",
			"heal", "end faults"}},
		{"pause", 2, 3, []string{"end faults", "pause n1", "resume n1", "pause n3", "resume n3", "heal", "end faults"}},
		{"partition", 5, 3, []string{"end faults", "end faults", "partition n1 both frontends,n2,n3",
			"partition n2 both n3,n1", "end faults", "partition n1 outgoing frontends,n2,n3",
			"partition n2 incoming frontends,n1,n3", "partition n1 both frontends", "heal", "end faults"}},
		{"partition", 2, 5, []string{"end faults", "end faults", "partition n1 both frontends,n2,n3,n4,n5",
			"partition n5 both n1,n3,n4", "partition n2 both n1,n3,n4", "end faults", "heal", "end faults"}},
		{"slow-network", 3, 3, []string{"end faults", "end faults", "latency n3", "end faults", "latency n1", "end faults",
			"latency n1", "latency n2", "latency n3", "end faults", "heal", "end faults"}},
		{"wrong-results", 2, 3, []string{"end faults", "end faults", "lead n3", "wrong-results n3", "end faults",
			"wrong-results n2", "end faults", "heal", "end faults"}},
		{"wrong-state", 2, 3, []string{"end faults", "end faults", "lead n3", "wrong-state n3", "end faults",
			"wrong-state n2", "end faults", "heal", "end faults"}},
		{"rolling-restart", 1, 3, []string{"end faults", "restart n3", "restart n1", "restart n2", "heal", "end faults"}},
	} {
		t.Run(test.scenario, func(t *testing.T) {
			r, w := play(t, test.nodes, Config{Scenario: test.scenario, Rounds: test.rounds}, nil)
			expectPassed(t, r, test.rounds)
			if diff := cmp.Diff(test.want, w.scenarioActions()); diff != "" {
				t.Errorf("%s", diff)
			}
		})
	}
}

// TestAllScenarios shows that the scenarios of a drill take turns.
func TestAllScenarios(t *testing.T) {
	r, _ := play(t, 5, Config{Scenario: All, Rounds: 2}, nil)
	expectPassed(t, r, 2*len(scenarios))
	for i, round := range r.Rounds {
		if round.Scenario != Scenarios()[i%len(scenarios)] || round.Number != 1+i/len(scenarios) {
			t.Errorf("round %d is the %d. of %s", i+1, round.Number, round.Scenario)
		}
	}
}

// TestTimes shows that the times in a report are those of the cluster, and at most two intervals of
// asking longer.
func TestTimes(t *testing.T) {
	near := func(what string, got float64, want time.Duration) {
		t.Helper()
		least, most := report.Milliseconds(want), report.Milliseconds(want+2*askInterval)
		if got < least || got > most {
			t.Errorf("%s: %v ms, want %v to %v", what, got, least, most)
		}
	}
	r, _ := play(t, 3, Config{Scenario: "leader-kill", Rounds: 1}, nil)
	round := r.Rounds[0]
	near("elected", round.ElectMS, electionTakes)
	near("paused", round.WritePauseMS, electionTakes-5*time.Millisecond)
	if round.Node != "n1" || round.What != "killed the leader n1" || round.ConvictMS != 0 ||
		round.RepairMS < report.Milliseconds(startTakes) {
		t.Errorf("%+v", round)
	}
	if round.EndedAt-round.At < round.RepairMS/1000 {
		t.Errorf("repaired after %v ms, but over after %v s", round.RepairMS, round.EndedAt-round.At)
	}
	if len(r.Leaders) != 2 || r.Leaders[0].Node != "n1" || r.Leaders[0].To != r.Leaders[1].From ||
		r.Leaders[1].Node != "n2" || r.Leaders[1].Term != 3 || r.Leaders[1].To != r.Seconds {
		t.Errorf("leaders %+v until %v", r.Leaders, r.Seconds)
	}
	if len(r.Incidents) != 1 || r.Incidents[0].Kind != "leader-change" || r.Incidents[0].At < r.Rounds[0].At {
		t.Errorf("incidents %+v", r.Incidents)
	}
	r, _ = play(t, 3, Config{Scenario: "wrong-state", Rounds: 1}, nil)
	near("convicted", r.Rounds[0].ConvictMS, convictTakes)
	near("votes again", r.Rounds[0].RepairMS, convictTakes+removeTakes+rejoinTakes)
	r, _ = play(t, 3, Config{Scenario: "slow-network", Rounds: 1}, nil)
	if round := r.Rounds[0]; round.ElectMS+round.ConvictMS+round.RepairMS != 0 ||
		round.HealedAt-round.At < slowTime.Seconds() {
		t.Errorf("%+v", round)
	}
}

// TestQuarantine makes nodes wrong until they are quarantined. The drill has them replaced, and the
// report says so.
func TestQuarantine(t *testing.T) {
	r, w := play(t, 3, Config{Scenario: "wrong-results", Rounds: 10}, func(w *fakeCluster, _ *drill) {
		w.failures["replace"] = &client.Error{Code: dems.Unavailable, Detail: "another node is being replaced"}
		tried := 0
		w.hook = func(done string) {
			if strings.HasPrefix(done, "replace") {
				if tried++; tried == 2 {
					w.mu.Lock()
					defer w.mu.Unlock()
					clear(w.failures)
				}
			}
		}
	})
	expectPassed(t, r, 10)
	if len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "replaced manually") ||
		!strings.Contains(r.Rounds[9].What, "quarantined") {
		t.Errorf("notes %q, last round %+v", r.Notes, r.Rounds[9])
	}
	removed := map[string]int{}
	for i, round := range r.Rounds {
		removed[round.Node]++
		if leads := strings.Contains(round.What, "leader"); leads != (i%2 == 0) {
			t.Errorf("round %d: %s", i+1, round.What)
		}
	}
	for id, count := range removed {
		if count < 3 || count > 4 {
			t.Errorf("%s was removed %d times", id, count)
		}
	}
	if did := w.scenarioActions(); !slices.ContainsFunc(did, func(what string) bool { return strings.HasPrefix(what, "replace n") }) {
		t.Errorf("no node was replaced: %q", did)
	}
}

func TestRecentlyRemovedNodesAreSpared(t *testing.T) {
	r, _ := play(t, 3, Config{Scenario: "wrong-results", Rounds: 2}, func(w *fakeCluster, _ *drill) {
		for range 2 {
			w.addIncident(cluster.RemovalIncident, w.nodes[0], "")
			w.addIncident(cluster.RemovalIncident, w.nodes[2], "")
		}
	})
	expectPassed(t, r, 2)
	for _, round := range r.Rounds {
		if round.Node != "n2" {
			t.Errorf("%s was made wrong, and n2 was removed least", round.Node)
		}
	}
}

// TestDuration shows that rounds begin until the time is over, and that the last one is finished.
func TestDuration(t *testing.T) {
	var messages []string
	rounds := 0
	r, _ := play(t, 3, Config{
		Scenario: "slow-network", Duration: 10 * time.Second,
		Doing: func(what string) { messages = append(messages, what) }, Round: func(report.Round) { rounds++ },
	}, nil)
	expectPassed(t, r, 4)
	if rounds != 4 {
		t.Errorf("%d rounds reported, want 4", rounds)
	}
	if len(messages) != 9 || messages[1] != "delayed the network of the follower n3" {
		t.Errorf("messages %q", messages)
	}
	// With a duration and a number of rounds, the first limit counts.
	r, _ = play(t, 3, Config{Scenario: "slow-network", Duration: 10 * time.Second, Rounds: 2}, nil)
	expectPassed(t, r, 2)
}

// TestNothingWasBroken shows that a drill without a round has not passed.
func TestNothingWasBroken(t *testing.T) {
	r, _ := play(t, 3, Config{Scenario: "pause", Rounds: 1}, func(_ *fakeCluster, d *drill) {
		d.scenarios = nil // as if the time were over before the first round
	})
	if len(r.Rounds) != 0 {
		t.Fatalf("%d rounds", len(r.Rounds))
	}
	expectBroken(t, r, "no failure was injected", notDone)
}

func TestSeedRepeatsADrill(t *testing.T) {
	order := func(seed uint64) string {
		_, w := play(t, 5, Config{Scenario: "node-kill", Rounds: 10, Seed: seed}, nil)
		return strings.Join(w.scenarioActions(), ", ")
	}
	first := order(5)
	if first != order(5) || first == order(6) {
		t.Error("the seed does not decide which nodes are killed")
	}
}
