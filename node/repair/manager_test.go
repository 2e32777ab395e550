package repair

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"dems/cluster"
	"dems/quorum"
)

var errUnknown = &cluster.ReplicaError{Kind: cluster.UnknownOutcome, Err: errSilent}

func TestVerdictIsNotRepeatedForEachVote(t *testing.T) {
	run(t, func(t *testing.T, f *fake) {
		f.do(func() {
			f.failures = []error{errUnknown, &cluster.ReplicaError{Kind: cluster.NotLeader, Err: errSilent}}
		})
		f.vote(5, "right", "n1", "n3")
		f.vote(5, "wrong", "n2")
		pass(10 * judgeInterval)
		for index := uint64(6); index < 10; index++ {
			f.vote(index, "right", "n1", "n3")
			f.vote(index, "wrong", "n2")
			pass(2 * judgeInterval)
		}
		verdicts := f.proposed(cluster.VerdictEntry)
		if len(verdicts) != 1 || verdicts[0].Verdict.Node != "n2" || verdicts[0].Verdict.By != "n1" || verdicts[0].Verdict.Right {
			t.Errorf("verdicts %+v, want one of n1 on n2", verdicts)
		}
	})
}

// TestVerdictIsRepeatedUntilTheConviction has a verdict refused, and the next ones accepted without effect.
func TestVerdictIsRepeatedUntilTheConviction(t *testing.T) {
	run(t, func(t *testing.T, f *fake) {
		f.do(func() { f.failures = []error{&cluster.ReplicaError{Kind: cluster.BadRequest, Err: errSilent}} })
		f.vote(5, "right", "n1", "n3")
		f.vote(5, "wrong", "n2")
		pass(10 * judgeInterval)
		if verdicts := f.proposed(cluster.VerdictEntry); len(verdicts) != 0 || len(f.failures) != 0 {
			t.Errorf("verdicts %+v, want none so soon after the refusal", verdicts)
		}

		pass(10 * time.Second)
		f.do(func() { f.roster.MemberStatuses[1].Condition = cluster.Convicted })
		pass(time.Minute)
		if verdicts := f.proposed(cluster.VerdictEntry); len(verdicts) != 2 {
			t.Errorf("verdicts %+v, want one after 5 s and one after 10 s", verdicts)
		}
	})
}

// TestConvictionLapses has a convicted node be right again before the leader has removed it.
func TestConvictionLapses(t *testing.T) {
	for _, byHand := range []bool{false, true} {
		run(t, func(t *testing.T, f *fake) {
			f.do(func() {
				f.roster.MemberStatuses[1] = cluster.MemberStatus{Node: "n2", Incarnation: 1, Condition: cluster.Convicted, Since: 5, ByHand: byHand}
			})
			f.vote(7, "right", "n1", "n2", "n3")
			pass(time.Second)
			early := f.proposed(cluster.VerdictEntry)
			pass(4 * time.Second)
			late, want := f.proposed(cluster.VerdictEntry), 1
			if byHand { // an operator wants the node replaced, whatever it answers
				want = 0
			}
			if len(early) != 0 || len(late) != want || want > 0 && (!late[0].Verdict.Right || late[0].Verdict.Index != 7) {
				t.Errorf("by hand %t: after 1 s %+v, after 5 s %+v", byHand, early, late)
			}
		})
	}
}

// TestReplacement replaces n2 while every change of the configuration fails once, before or after
// it has had its effect.
func TestReplacement(t *testing.T) {
	for _, effective := range []bool{false, true} {
		run(t, func(t *testing.T, f *fake) {
			var done []quorum.Action
			failed := make(map[quorum.Action]bool)
			f.do(func() {
				f.leader = "n1"
				f.roster.MemberStatuses[1].Condition = cluster.Convicted
				f.change = func(step *quorum.Step) error {
					first := !failed[step.Action]
					failed[step.Action] = true
					if first && !effective {
						return errUnknown
					}
					done = append(done, step.Action)
					f.apply(step)
					if first {
						return errUnknown
					}
					return nil
				}
			})
			f.manager.MembersChanged()
			pass(time.Second)
			if want := []quorum.Action{quorum.Remove}; !slices.Equal(done, want) {
				t.Errorf("done %v, want %v until the node is emptied", done, want)
			}
			f.do(func() { f.answer("n2", 2) })
			pass(time.Second)
			if want := []quorum.Action{quorum.Remove, quorum.AddNonvoter, quorum.Compare}; !slices.Equal(done, want) {
				t.Errorf("done %v, want %v", done, want)
			}
			var steps []string
			for _, step := range f.steps {
				if !slices.Contains(steps, step) {
					steps = append(steps, step)
				}
			}
			if want := Steps[1:8]; !slices.Equal(steps, want) { // without those of a convicted leader and of n2 itself
				t.Errorf("steps %v, want %v", steps, want)
			}
		})
	}
}

func TestLeaderWithAWrongStateRemovesNobody(t *testing.T) {
	run(t, func(t *testing.T, f *fake) {
		f.do(func() {
			f.leader = "n1"
			f.roster.MemberStatuses = slices.Clone(f.roster.MemberStatuses) // the peers keep theirs
			f.roster.MemberStatuses[1].Condition = cluster.Convicted
			f.change = func(step *quorum.Step) error {
				t.Errorf("the leader does %+v", step)
				return nil
			}
		})
		f.manager.MembersChanged()
		pass(time.Second)
	})
}

// n2 is stuck at entry 7. Only n3 claims to have refused a command of that entry, and the claim may be false.
func TestNodeThatWaitsBecauseOfANoteIsNotReplaced(t *testing.T) {
	for noted, want := range map[uint64]bool{7: false, 6: true} {
		run(t, func(t *testing.T, f *fake) {
			f.do(func() {
				f.leader = "n1"
				f.said = map[cluster.NodeID]cluster.Testimony{"n2": {Pending: 7}, "n3": {Notes: []cluster.Refusal{{Index: noted}}}}
			})
			pass((stuckRounds + 3) * healthInterval)
			if got := f.proposed(cluster.ReplacementEntry); (len(got) > 0) != want {
				t.Errorf("with a note of entry %d, the leader proposes %d replacements", noted, len(got))
			}
		})
	}
}

// n2 has been waiting for the refusal of entry 7 to be confirmed, and adopts it between two of the leader's requests.
func TestNodeIsConvictedOnlyWhileItIsStuck(t *testing.T) {
	for asked := range 3 * stuckRounds {
		run(t, func(t *testing.T, f *fake) {
			f.do(func() {
				f.leader = "n1"
				f.said = map[cluster.NodeID]cluster.Testimony{"n2": {Pending: 7}, "n3": {Notes: []cluster.Refusal{{Index: 7}}}}
				f.testifying = func(id cluster.NodeID) {
					if id != "n2" {
						return
					}
					if asked--; asked < 0 {
						f.said["n2"] = cluster.Testimony{}
					}
				}
			})
			pass(5 * stuckRounds * healthInterval)
			if got := f.proposed(cluster.ReplacementEntry); len(got) > 0 || asked >= 0 {
				t.Errorf("the leader proposes %d replacements, with %d questions to go", len(got), asked)
			}
		})
	}
}

// n2 is stuck alone, and gets past its entry after some rounds, or while the leader compacts its log.
func TestNodeThatGetsThroughIsNotReplaced(t *testing.T) {
	for name, want := range map[string]bool{"early": false, "during the snapshot": false, "never": true} {
		run(t, func(t *testing.T, f *fake) {
			cuts := 0
			f.do(func() {
				f.leader, f.said = "n1", map[cluster.NodeID]cluster.Testimony{"n2": {Pending: 7}}
				f.compacting = func() {
					if cuts++; name == "during the snapshot" {
						clear(f.said)
					}
				}
			})
			pass(stuckRounds / 2 * healthInterval)
			if name == "early" {
				f.do(func() { clear(f.said) })
			}

			pass(3 * stuckRounds * healthInterval)
			if got := f.proposed(cluster.ReplacementEntry); (len(got) > 0) != want || (cuts == 1) == (name == "early") {
				t.Errorf("%s: the leader proposes %d replacements, after %d snapshots", name, len(got), cuts)
			}
		})
	}
}

// apply does what the state machine does after a change of the configuration.
func (f *fake) apply(step *quorum.Step) {
	f.roster.Configuration++
	member := &f.roster.MemberStatuses[1]
	switch step.Action {
	case quorum.Remove:
		f.roster.Members = slices.DeleteFunc(slices.Clone(f.roster.Members), func(m cluster.Member) bool { return m.ID == step.Node })
		member.Condition, member.Incarnation = cluster.Expelled, 2
	case quorum.AddNonvoter:
		f.roster.Members = append(f.roster.Members, cluster.Member{ID: step.Node, Incarnation: step.Incarnation, Suffrage: cluster.Nonvoter})
		member.Condition = cluster.Rejoining
	default:
		f.roster.Members[2].Suffrage = cluster.Voter
		member.Condition = cluster.Correct
	}
}

// TestNewIncarnationWithAnotherState shows that a rejoining node with a wrong state does not become
// a voter.
func TestNewIncarnationWithAnotherState(t *testing.T) {
	run(t, func(t *testing.T, f *fake) {
		f.do(func() {
			f.leader, f.states["n2"] = "n1", digest("wrong")
			f.change = func(step *quorum.Step) error { t.Errorf("changed the configuration: %+v", step); return errSilent }
			f.roster.Members[1] = cluster.Member{ID: "n2", Incarnation: 2, Suffrage: cluster.Nonvoter}
			f.roster.MemberStatuses[1] = cluster.MemberStatus{Node: "n2", Incarnation: 2, Condition: cluster.Rejoining}
			f.answer("n2", 2)
		})
		f.manager.MembersChanged()
		pass(time.Second)
		if asked := f.proposed(cluster.ReplacementEntry); len(asked) != 1 || asked[0].Replacement.Node != "n2" || !asked[0].Replacement.Automatic {
			t.Errorf("asked for %+v, want another replacement of n2", asked)
		}
	})
}

func TestIncidentsAreNotRepeated(t *testing.T) {
	for name, c := range map[string]struct {
		failure error
		want    int
	}{
		"recorded":       {nil, 1},
		"not applied":    {&cluster.ReplicaError{Kind: cluster.NotApplied, Err: errSilent}, 1}, // the second time
		"perhaps in log": {errUnknown, 0},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T, f *fake) {
				report := func() {
					for range 3 {
						if err := f.manager.Report(&cluster.Report{Kind: cluster.NoMajorityReport}, "fe1"); err != nil {
							t.Error(err)
						}
						pass(time.Second)
					}
				}
				report() // followers record nothing
				f.do(func() { f.leader, f.failures = "n1", []error{c.failure} })
				report()
				if got := f.proposed(cluster.IncidentEntry); len(got) != c.want {
					t.Errorf("%d incidents, want %d", len(got), c.want)
				}
				pass(notePause)
				report()
				if got := f.proposed(cluster.IncidentEntry); len(got) != c.want+1 {
					t.Errorf("%d incidents after notePause, want %d", len(got), c.want+1)
				}
			})
		})
	}
}

// TestMadeUpNamesMakeNoIncidents has many front ends report the same, and accuse nodes that do not
// exist.
func TestMadeUpNamesMakeNoIncidents(t *testing.T) {
	run(t, func(t *testing.T, f *fake) {
		f.do(func() { f.leader = "n1" })
		for i := range 2000 {
			by, madeUp := fmt.Sprintf("fe%d", i), cluster.NodeID(fmt.Sprintf("x%d", i))
			if err := errors.Join(
				f.manager.Report(&cluster.Report{Kind: cluster.NoMajorityReport, Node: madeUp, Incarnation: uint64(i)}, by),
				f.manager.Report(&cluster.Report{Kind: cluster.AccusationReport, Node: "n2", Incarnation: 1}, by),
			); err != nil {
				t.Fatal(err)
			}
			if f.manager.Report(&cluster.Report{Kind: cluster.AccusationReport, Node: madeUp, Incarnation: 1}, by) == nil {
				t.Fatalf("%s is believed", madeUp)
			}
		}
		pass(time.Second)
		if got := f.proposed(cluster.IncidentEntry); len(got) != 2 {
			t.Errorf("%d incidents of two", len(got))
		}
	})
}

// TestHealth has n2 miss one answer, then many, and then answer again.
func TestHealth(t *testing.T) {
	run(t, func(t *testing.T, f *fake) {
		f.do(func() { f.leader = "n1" })
		expect := func(kinds ...cluster.IncidentKind) {
			t.Helper()
			var got []cluster.IncidentKind
			for _, entry := range f.proposed(cluster.IncidentEntry) {
				got = append(got, entry.Incident.Kind)
				f.do(func() { f.health = entry.Incident })
			}
			if !slices.Equal(got, kinds) {
				t.Errorf("incidents %v, want %v", got, kinds)
			}
		}
		silence := func(atLeast time.Duration) {
			f.do(func() { delete(f.statuses, "n2") })
			pass(atLeast)
			f.do(func() { f.answer("n2", 1) })
		}
		pass(healthInterval / 2)
		silence(healthInterval)
		pass(healthInterval)
		expect()
		f.do(func() { delete(f.statuses, "n2") })
		pass(5 * healthInterval)
		expect(cluster.SuspicionIncident)
		f.do(func() { f.answer("n2", 1) })
		pass(5 * healthInterval)
		expect(cluster.SuspicionIncident, cluster.RecoveryIncident)
	})
}

// expel has a peer report that n1 was removed, and that its next incarnation is 2.
func (f *fake) expel(id cluster.NodeID) {
	status := f.statuses[id]
	status.Members = slices.Clone(f.roster.Members[1:])
	status.MemberStatuses = []cluster.MemberStatus{{Node: "n1", Incarnation: 2, Condition: cluster.Expelled}}
	f.statuses[id] = status
}

func TestRemovalNeedsAMajority(t *testing.T) {
	run(t, func(t *testing.T, f *fake) {
		f.do(func() {
			f.roster.MemberStatuses[0].Condition = cluster.Convicted
			f.expel("n2")
		})
		f.manager.MembersChanged()
		pass(time.Minute)
		f.do(func() {
			if f.stopped != nil {
				t.Errorf("one peer has stopped the node: %v", f.stopped)
			}
			f.expel("n3")
		})
		pass(slowPollInterval)
		replaced, ok := errors.AsType[*Replaced](f.stopped)
		if !ok || replaced.Removal.Next != 2 || fmt.Sprint(replaced.Removal.Peers) != "[n2 n3]" {
			t.Errorf("stopped because of %v", f.stopped)
		}
	})
}

func TestAwaitReplacement(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(f *fake)
		want    bool
		after   time.Duration
	}{
		"not replaced":   {func(*fake) {}, false, 0},
		"nobody answers": {func(f *fake) { clear(f.statuses) }, false, silenceTimeout},
		"replaced":       {func(f *fake) { f.expel("n2"); f.expel("n3") }, true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T, f *fake) {
				f.do(func() { c.prepare(f) })
				began := time.Now()
				got := f.manager.AwaitReplacement(t.Context())
				if took := time.Since(began); got != c.want || took < c.after || took > c.after+time.Second {
					t.Errorf("%t after %v, want %t after %v", got, took, c.want, c.after)
				}
			})
		})
	}
}
