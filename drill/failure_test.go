package drill

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/drill/history"
	"dems/drill/report"
)

// TestInterrupted interrupts each scenario during each kind of fault. The cluster is healed, and
// there is a report.
func TestInterrupted(t *testing.T) {
	for _, name := range Scenarios() {
		for _, at := range []string{"kill", "pause", "restart", "partition", "latency", "wrong"} {
			interrupted := false
			synctest.Test(t, func(t *testing.T) {
				w := newFakeCluster(t, 3)
				d := w.drill(Config{Scenario: name, Rounds: 3})
				ctx, interrupt := context.WithCancel(t.Context())
				defer interrupt()
				w.hook = func(done string) {
					if strings.HasPrefix(done, at) {
						interrupted = true
						interrupt()
					}
				}
				r, err := d.run(ctx)
				if err != nil {
					t.Fatal(err)
				}
				if !interrupted {
					return
				}
				w.stop()
				did := w.scenarioActions()
				if last := did[len(did)-2:]; !slices.Equal(last, []string{"heal", "end faults"}) {
					t.Errorf("%s, interrupted by %s: at last %q", name, at, last)
				}
				for _, a := range w.nodes {
					if !a.answers() {
						t.Errorf("%s, interrupted by %s: %+v", name, at, a)
					}
				}
				if len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "interrupted. Rounds started: 1.") || len(r.Rounds) != 1 ||
					r.Operations.Acknowledged == 0 {
					t.Errorf("%s, interrupted by %s: notes %q, %d rounds, %+v", name, at, r.Notes, len(r.Rounds), r.Operations)
				}
			})
		}
	}
}

// TestInterruptedBeforeTheFirstRound shows that a drill has not passed that broke nothing.
func TestInterruptedBeforeTheFirstRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeCluster(t, 3)
		d := w.drill(Config{Scenario: "pause"})
		ctx, interrupt := context.WithCancel(t.Context())
		time.AfterFunc(warmUp/2, interrupt)
		r, err := d.run(ctx)
		if err != nil || len(r.Rounds) != 0 || len(r.Notes) != 1 {
			t.Errorf("%+v, %v", r, err)
		}
		expectBroken(t, r, "no failure was injected", notDone)
		if did := w.scenarioActions(); slices.ContainsFunc(did, func(what string) bool { return strings.HasPrefix(what, "pause") }) {
			t.Errorf("%q", did)
		}
	})
}

// TestBrokenInvariants shows which invariant a report has for each misbehaviour of a cluster.
func TestBrokenInvariants(t *testing.T) {
	during := func(w *fakeCluster, what string, do func()) {
		w.hook = func(done string) {
			if strings.HasPrefix(done, what) {
				w.mu.Lock()
				defer w.mu.Unlock()
				do()
			}
		}
	}
	for _, test := range []struct {
		name, scenario string
		set            func(w *fakeCluster, d *drill)
		said           string
		want           []invariant
	}{
		{"nobody is elected", "leader-kill", func(w *fakeCluster, _ *drill) { w.elects = false },
			"leader-kill, round 1: timed out after 30s waiting for a leader-change, after the drill killed the leader n1", []invariant{notResumed}},
		{"clients are not answered", "node-kill", func(w *fakeCluster, _ *drill) {
			during(w, "kill", func() { w.frozen = true })
			w.after(3*time.Minute, func() { w.frozen = false })
		}, "clients to get responses", []invariant{notResumed, unanswered}},
		{"a node does not come back", "pause", func(w *fakeCluster, _ *drill) {
			during(w, "resume", func() { w.nodes[0].down = true })
			w.failures["heal"] = errors.New("cannot")
		}, "every node to be a healthy voting member (n1 is down, suffrage voter)", []invariant{notResumed, notDone, differingStates}},
		{"nobody is convicted", "wrong-results", func(w *fakeCluster, _ *drill) { w.ignored[cluster.WrongResults] = true },
			"timed out after 30s waiting for the conviction of n3, incarnation 1", []invariant{notReplaced}},
		{"a correct node is accused, too", "wrong-state", func(w *fakeCluster, _ *drill) {
			during(w, "wrong-state", func() { w.addIncident(cluster.ConvictionIncident, w.nodes[0], "") })
		}, "conviction of n1, incarnation 1, which is correct", []invariant{accused}},
		{"a replaced node is accused in its next incarnation", "wrong-state", func(w *fakeCluster, _ *drill) {
			during(w, "heal", func() { w.addIncident(cluster.VerdictIncident, w.nodes[2], "") })
		}, "verdict of n3, incarnation 2, which is correct", []invariant{accused}},
		{"a paused node is accused", "pause", func(w *fakeCluster, _ *drill) { w.accused = "n1" },
			"accusation of n1", []invariant{accused}},
		{"no answer has a majority", "slow-network", func(w *fakeCluster, _ *drill) {
			during(w, "latency", func() { w.addIncident(cluster.NoMajorityIncident, &fakeNode{}, "three answers") })
		}, "three answers", []invariant{noMajority}},
		{"states differ for a moment", "slow-network", func(w *fakeCluster, _ *drill) {
			during(w, "latency", func() {
				w.nodes[1].digest = "another"
				w.after(time.Second, func() { w.nodes[1].digest = "" })
			})
		}, "n2/1 has " + cluster.DigestOf([]byte("another")).String(), []invariant{differingStates}},
		{"states differ at the end", "slow-network", func(w *fakeCluster, _ *drill) {
			during(w, "heal", func() { w.nodes[1].digest = "another" })
		}, "n2/1 has " + cluster.DigestOf([]byte("another")).String(), []invariant{differingStates}},
		{"a fault cannot be injected", "slow-network",
			func(w *fakeCluster, _ *drill) { w.failures["latency"] = errors.New("no such fault") },
			"latency at n3: no such fault", []invariant{notDone}},
		{"a process cannot be killed", "leader-kill",
			func(w *fakeCluster, _ *drill) { w.failures["kill"] = errors.New("not permitted") },
			"leader-kill, round 1: not permitted", []invariant{notDone}},
		{"a process cannot be started", "leader-kill",
			func(w *fakeCluster, _ *drill) { w.failures["start"] = errors.New("no such image") },
			"no such image", []invariant{notDone}},
		{"leadership cannot be handed over", "wrong-results",
			func(w *fakeCluster, _ *drill) { w.failures["lead"] = errors.New("no") },
			"hand leadership over to n3: no", []invariant{notDone}},
		{"the cluster cannot be healed", "leader-kill", func(w *fakeCluster, _ *drill) { w.failures["heal"] = errors.New("docker is gone") },
			"some faults could not be undone, so check the cluster: docker is gone", []invariant{notDone}},
		{"the history is full", "slow-network", func(w *fakeCluster, _ *drill) { during(w, "latency", func() { w.full = true }) },
			"the rounds ended early: the history is full", []invariant{notDone}},
		{"outcomes stay unknown", "slow-network", func(w *fakeCluster, _ *drill) { w.settleErr = errors.New("3 are unknown") },
			"3 are unknown", []invariant{notDone}},
	} {
		t.Run(test.name, func(t *testing.T) {
			r, w := play(t, 3, Config{Scenario: test.scenario, Rounds: 2}, test.set)
			expectBroken(t, r, test.said, test.want...)
			if done := w.actions; done[len(done)-1] != "clear" {
				t.Errorf("at last: %q", done[len(done)-1])
			}
		})
	}
}

func TestTransferOfLeadershipIsRetried(t *testing.T) {
	r, w := play(t, 3, Config{Scenario: "wrong-results", Rounds: 1}, func(w *fakeCluster, _ *drill) {
		tried := 0
		w.failures["lead"] = &client.Error{Code: dems.Indeterminate, Detail: "n1 leads"}
		w.hook = func(done string) {
			if !strings.HasPrefix(done, "lead") {
				return
			}
			if tried++; tried == 2 {
				w.mu.Lock()
				defer w.mu.Unlock()
				clear(w.failures)
			}
		}
	})
	expectPassed(t, r, 1)
	leads := slices.DeleteFunc(w.scenarioActions(), func(what string) bool { return what != "lead n3" })
	if len(leads) != 3 {
		t.Errorf("tried %d times", len(leads))
	}
}

func TestLeadershipThatIsLostAtOnceIsTransferredAgain(t *testing.T) {
	r, w := play(t, 3, Config{Scenario: "wrong-results", Rounds: 1}, func(w *fakeCluster, _ *drill) {
		w.hook = func(done string) {
			if done != "lead n3" {
				return
			}
			w.mu.Lock()
			defer w.mu.Unlock()
			w.hook = nil
			w.after(5*time.Millisecond, func() { w.elect(w.node("n2")) }) // the transfer to n3 takes a millisecond
		}
	})

	expectPassed(t, r, 1)
	leads := slices.DeleteFunc(w.scenarioActions(), func(what string) bool { return what != "lead n3" })
	if what := r.Rounds[0].What; len(leads) != 2 || !strings.Contains(what, "the leader n3") {
		t.Errorf("the drill %s after %d transfers, want the leader n3 after 2", what, len(leads))
	}
}

func TestUnconfirmedTransferCountsOnceTheNodeLeads(t *testing.T) {
	r, _ := play(t, 3, Config{Scenario: "wrong-results", Rounds: 1}, func(w *fakeCluster, _ *drill) {
		w.failures["lead"] = &client.Error{Code: dems.Indeterminate, Detail: "the response was lost"}
		w.hook = func(done string) {
			w.mu.Lock()
			defer w.mu.Unlock()
			if done == "lead n3" && w.leader != "n3" {
				w.elect(w.node("n3"))
			}
		}
	})

	expectPassed(t, r, 1)
}

func TestDrillEndsAfterThreeFailedRounds(t *testing.T) {
	r, w := play(t, 3, Config{Scenario: "leader-kill", Rounds: 100}, func(w *fakeCluster, _ *drill) {
		w.failures["kill"] = errors.New("not permitted")
	})
	expectBroken(t, r, "3 rounds in a row failed", notDone)
	if did := w.scenarioActions(); len(did) > 20 {
		t.Errorf("%q", did)
	}
}

func TestWrongAnswersAreReported(t *testing.T) {
	r, _ := play(t, 3, Config{Scenario: "slow-network", Rounds: 1}, func(_ *fakeCluster, d *drill) {
		d.judge = func(context.Context, []history.Operation) Judgement {
			return Judgement{Histories: report.Histories{Checked: 9, NotLinearizable: 1},
				Wrong: report.Invariant{Name: "wrong answers", Broken: 1}}
		}
	})
	if objections := r.Objections(); r.Passed || objections[0] != "wrong answers: once" || r.Histories.Checked != 9 {
		t.Errorf("%q, %+v", objections, r.Histories)
	}
}

// TestFindingsOfTheLoad shows that they are the first invariants of the report.
func TestFindingsOfTheLoad(t *testing.T) {
	r, _ := play(t, 3, Config{Scenario: "slow-network", Rounds: 1}, func(w *fakeCluster, _ *drill) {
		w.findings = []report.Invariant{{Name: "lost", Broken: 2}}
	})
	if r.Passed || r.Invariants[0].Name != "lost" || r.Invariants[0].Broken != 2 {
		t.Errorf("%+v", r.Invariants)
	}
}

// TestFullHistory shows that a full history ends a drill with a duration, which passes
// nevertheless.
func TestFullHistory(t *testing.T) {
	r, _ := play(t, 3, Config{Scenario: "slow-network", Duration: time.Hour}, func(w *fakeCluster, _ *drill) {
		w.after(10*time.Second, func() { w.full = true })
	})
	if !r.Passed || len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "the history is full") {
		t.Errorf("%q, %q", r.Objections(), r.Notes)
	}
}

// TestUnanswered shows that failed operations break an invariant.
func TestUnanswered(t *testing.T) {
	r, _ := play(t, 3, Config{Scenario: "slow-network", Rounds: 1}, func(w *fakeCluster, d *drill) {
		prepare := d.prepare
		d.prepare = func(ctx context.Context) (load, error) {
			pending := d.recorder.Begin(1, 1, dems.Command{Op: dems.BookEvent, Key: "k"})
			pending.Settle(history.Failed, dems.Result{}, errors.New("503 unavailable"))
			return prepare(ctx)
		}
	})
	expectBroken(t, r, "503 unavailable", unanswered)
}

// TestClusterThatIsNotReady shows that the drill does not begin, and says why.
func TestClusterThatIsNotReady(t *testing.T) {
	notFound := &client.Error{Code: dems.NotFound, Detail: "Node n2 takes no faults."}
	for _, test := range []struct {
		name, scenario string
		nodes          int
		set            func(w *fakeCluster)
		said           string
		code           dems.Code
	}{
		{"two nodes", "leader-kill", 2, nil, "at least 3 nodes", dems.Internal},
		{"a node is down", "leader-kill", 3, func(w *fakeCluster) { w.nodes[2].down = true }, "n3 is down", dems.Unavailable},
		{"nobody answers", "leader-kill", 3,
			func(w *fakeCluster) { w.failures["end faults"] = &client.Error{Code: dems.Unavailable} }, "unavailable", dems.Unavailable},
		{"no token", "leader-kill", 3,
			func(w *fakeCluster) {
				w.failures["end faults"] = &client.Error{Code: dems.Unauthenticated, Detail: "send a token"}
			}, "send a token", dems.Unauthenticated},
		{"another cluster", "leader-kill", 3, func(w *fakeCluster) { w.servesErr = errors.New("give the --endpoint") }, "--endpoint",
			dems.Internal},
		{"not for drills", "wrong-state", 3, func(w *fakeCluster) { w.failures["slow"] = notFound },
			"DEMSD_ENABLE_FAULTS=true", dems.Internal},
		{"not for drills, all", All, 3, func(w *fakeCluster) { w.failures["slow"] = notFound }, "--enable-faults",
			dems.Internal},
		{"one node not for drills", "partition", 3, func(w *fakeCluster) { w.failures["slow n2"] = notFound },
			"Node n2 takes no faults", dems.Internal},
		{"a node does not answer", "partition", 3,
			func(w *fakeCluster) { w.failures["slow n2"] = &client.Error{Code: dems.Unavailable} }, "whether n2 has faults enabled", dems.Unavailable},
		{"no events can be made", "pause", 3, func(w *fakeCluster) { w.failures["prepare"] = errors.New("no cities") }, "no cities",
			dems.Internal},
	} {
		t.Run(test.name, func(t *testing.T) {
			keep := filepath.Join(t.TempDir(), "kept")
			synctest.Test(t, func(t *testing.T) {
				w := newFakeCluster(t, test.nodes)
				if test.set != nil {
					test.set(w)
				}
				r, err := w.drill(Config{Scenario: test.scenario, Keep: keep}).run(t.Context())
				if err == nil || !strings.Contains(err.Error(), test.said) || dems.CodeOf(err) != test.code {
					t.Errorf("%v (%s), report %v", err, dems.CodeOf(err), r)
				}
				if w.ran || slices.Contains(w.actions, "clear") {
					t.Error("the drill began")
				}
			})
			if _, err := os.Stat(keep); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("a folder is left behind: %v", err)
			}
		})
	}
}

// TestKillWithoutEnableFaults shows that servers need --enable-faults only for injected faults.
func TestKillWithoutEnableFaults(t *testing.T) {
	r, _ := play(t, 3, Config{Scenario: "leader-kill", Rounds: 1}, func(w *fakeCluster, _ *drill) {
		w.failures["end faults"] = &client.Error{Code: dems.NotFound}
	})
	expectPassed(t, r, 1)
}

// TestClusterThatHasJustStarted shows that a drill waits until every node is healthy.
func TestClusterThatHasJustStarted(t *testing.T) {
	r, _ := play(t, 3, Config{Scenario: "slow-network", Rounds: 1}, func(w *fakeCluster, _ *drill) {
		w.nodes[1].down = true
		w.after(2*time.Second, func() { w.nodes[1].down = false })
	})
	expectPassed(t, r, 1)
}
