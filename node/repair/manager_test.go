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

// The first two proposals of the verdict fail, and are retried. Later wrong votes add no verdict, because the whole
// test takes less than the 5 s after which one is repeated.
func TestVerdictIsNotRepeatedForEachVote(t *testing.T) {
	run(t, func(t *testing.T, f *fake) {
		f.do(func() {
			f.failures = []error{errUnknown, &cluster.ReplicaError{Kind: cluster.NotLeader, Err: errSilent}}
		})
		f.vote(5, "right", "n1", "n3")
		f.vote(5, "wrong", "n2")
		advanceTime(10 * judgeInterval)
		for index := uint64(6); index < 10; index++ {
			f.vote(index, "right", "n1", "n3")
			f.vote(index, "wrong", "n2")
			advanceTime(2 * judgeInterval)
		}
		verdicts := f.proposed(cluster.VerdictEntry)
		if len(verdicts) != 1 || verdicts[0].Verdict.Node != "n2" || verdicts[0].Verdict.By != "n1" || verdicts[0].Verdict.Right {
			t.Errorf("verdicts %+v, want one of n1 on n2", verdicts)
		}
	})
}

// TestVerdictIsRepeatedUntilTheConviction has a verdict refused, and the next ones accepted without effect. A verdict
// is repeated every 5 s (verdictPause in package quorum).
func TestVerdictIsRepeatedUntilTheConviction(t *testing.T) {
	run(t, func(t *testing.T, f *fake) {
		f.do(func() { f.failures = []error{&cluster.ReplicaError{Kind: cluster.BadRequest, Err: errSilent}} })
		f.vote(5, "right", "n1", "n3")
		f.vote(5, "wrong", "n2")
		advanceTime(10 * judgeInterval)
		if verdicts := f.proposed(cluster.VerdictEntry); len(verdicts) != 0 || len(f.failures) != 0 {
			t.Errorf("verdicts %+v, want none so soon after the refusal", verdicts)
		}

		advanceTime(10 * time.Second)
		f.do(func() { f.roster.MemberStatuses[indexOfN2].Condition = cluster.Convicted })
		advanceTime(time.Minute)
		if verdicts := f.proposed(cluster.VerdictEntry); len(verdicts) != 2 {
			t.Errorf("verdicts %+v, want one after 5 s and one after 10 s", verdicts)
		}
	})
}

// TestConvictionLapses has a convicted node be right again before the leader has removed it. The manager then gives a
// verdict in its favour, but no sooner than 2 s after the conviction (lapseTimeout in package quorum).
func TestConvictionLapses(t *testing.T) {
	for _, byHand := range []bool{false, true} {
		run(t, func(t *testing.T, f *fake) {
			f.do(func() {
				f.roster.MemberStatuses[indexOfN2] = cluster.MemberStatus{Node: "n2", Incarnation: 1, Condition: cluster.Convicted, Since: 5, ByHand: byHand}
			})
			f.vote(7, "right", "n1", "n2", "n3")
			advanceTime(time.Second)
			early := f.proposed(cluster.VerdictEntry)
			advanceTime(4 * time.Second)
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
				f.roster.MemberStatuses[indexOfN2].Condition = cluster.Convicted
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
			advanceTime(time.Second)
			if want := []quorum.Action{quorum.Remove}; !slices.Equal(done, want) {
				t.Errorf("done %v, want %v until the node is emptied", done, want)
			}
			f.do(func() { f.respondAs("n2", 2) }) // n2 is back, empty, as incarnation 2
			advanceTime(time.Second)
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

// Only the leader's own state says that n2 is convicted.
func TestLeaderWithAWrongStateRemovesNobody(t *testing.T) {
	run(t, func(t *testing.T, f *fake) {
		f.do(func() {
			f.leader = "n1"
			f.roster.MemberStatuses = slices.Clone(f.roster.MemberStatuses) // the peers keep theirs
			f.roster.MemberStatuses[indexOfN2].Condition = cluster.Convicted
			f.change = func(step *quorum.Step) error {
				t.Errorf("the leader does %+v", step)
				return nil
			}
		})
		f.manager.MembersChanged()
		advanceTime(time.Second)
	})
}

// n2 is stuck at entry 7. Only n3 claims to have refused a command of that entry, and the claim may be false. n2 is
// right to wait then. If n3's note of a refusal is about another entry, n2 has no reason to wait, and is replaced.
func TestNodeThatWaitsBecauseOfANoteIsNotReplaced(t *testing.T) {
	for noted, wantReplaced := range map[uint64]bool{7: false, 6: true} {
		run(t, func(t *testing.T, f *fake) {
			f.do(func() {
				f.leader = "n1"
				f.testimonies = map[cluster.NodeID]cluster.Testimony{"n2": {Pending: 7}, "n3": {Notes: []cluster.Refusal{{Index: noted}}}}
			})
			advanceTime((stuckRounds + 3) * healthInterval) // with a few rounds to compact the log and convict
			if got := f.proposed(cluster.ReplacementEntry); (len(got) > 0) != wantReplaced {
				t.Errorf("with a note of entry %d, the leader proposes %d replacements", noted, len(got))
			}
		})
	}
}

// n2 has been waiting for the refusal of entry 7 to be confirmed, and adopts it between two of the leader's requests.
func TestNodeIsConvictedOnlyWhileItIsStuck(t *testing.T) {
	for requestsLeft := range 3 * stuckRounds { // how many requests n2 answers before that
		run(t, func(t *testing.T, f *fake) {
			f.do(func() {
				f.leader = "n1"
				f.testimonies = map[cluster.NodeID]cluster.Testimony{"n2": {Pending: 7}, "n3": {Notes: []cluster.Refusal{{Index: 7}}}}
				f.testifying = func(id cluster.NodeID) {
					if id != "n2" {
						return
					}
					if requestsLeft--; requestsLeft < 0 {
						f.testimonies["n2"] = cluster.Testimony{}
					}
				}
			})
			advanceTime(5 * stuckRounds * healthInterval)
			if got := f.proposed(cluster.ReplacementEntry); len(got) > 0 || requestsLeft >= 0 {
				t.Errorf("the leader proposes %d replacements, with %d questions to go", len(got), requestsLeft)
			}
		})
	}
}

// n2 is stuck alone, and gets past its entry after some rounds, or while the leader compacts its log. The leader does
// that once, after stuckRounds, as the last step before the conviction.
func TestNodeThatGetsThroughIsNotReplaced(t *testing.T) {
	for name, wantReplaced := range map[string]bool{"early": false, "during the snapshot": false, "never": true} {
		run(t, func(t *testing.T, f *fake) {
			compactions := 0
			f.do(func() {
				f.leader, f.testimonies = "n1", map[cluster.NodeID]cluster.Testimony{"n2": {Pending: 7}}
				f.compacting = func() {
					if compactions++; name == "during the snapshot" {
						clear(f.testimonies)
					}
				}
			})
			advanceTime(stuckRounds / 2 * healthInterval)
			if name == "early" {
				f.do(func() { clear(f.testimonies) })
			}

			advanceTime(3 * stuckRounds * healthInterval)
			wantCompaction := name != "early"
			if got := f.proposed(cluster.ReplacementEntry); (len(got) > 0) != wantReplaced || (compactions == 1) != wantCompaction {
				t.Errorf("%s: the leader proposes %d replacements, after %d snapshots", name, len(got), compactions)
			}
		})
	}
}

// apply does what the state machine does after a change of the configuration.
func (f *fake) apply(step *quorum.Step) {
	f.roster.Configuration++
	member := &f.roster.MemberStatuses[indexOfN2]
	switch step.Action {
	case quorum.Remove:
		f.roster.Members = slices.DeleteFunc(slices.Clone(f.roster.Members), func(m cluster.Member) bool { return m.ID == step.Node })
		member.Condition, member.Incarnation = cluster.Expelled, 2
	case quorum.AddNonvoter:
		f.roster.Members = append(f.roster.Members, cluster.Member{ID: step.Node, Incarnation: step.Incarnation, Suffrage: cluster.Nonvoter})
		member.Condition = cluster.Rejoining
	default: // quorum.Compare, which makes the node a voter
		f.roster.Members[2].Suffrage = cluster.Voter // n2 was appended last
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
			f.roster.Members[indexOfN2] = cluster.Member{ID: "n2", Incarnation: 2, Suffrage: cluster.Nonvoter}
			f.roster.MemberStatuses[indexOfN2] = cluster.MemberStatus{Node: "n2", Incarnation: 2, Condition: cluster.Rejoining}
			f.respondAs("n2", 2)
		})
		f.manager.MembersChanged()
		advanceTime(time.Second)
		if asked := f.proposed(cluster.ReplacementEntry); len(asked) != 1 || asked[0].Replacement.Node != "n2" || !asked[0].Replacement.Automatic {
			t.Errorf("asked for %+v, want another replacement of n2", asked)
		}
	})
}

// Equal reports within notePause cause one incident. failure is the result of its first proposal, which is retried only
// if it is certainly not in the log.
func TestIncidentsAreNotRepeated(t *testing.T) {
	for name, c := range map[string]struct {
		failure error
		want    int
	}{
		"recorded":       {failure: nil, want: 1},
		"not applied":    {failure: &cluster.ReplicaError{Kind: cluster.NotApplied, Err: errSilent}, want: 1}, // recorded at the second attempt
		"perhaps in log": {failure: errUnknown, want: 0},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T, f *fake) {
				report := func() {
					for range 3 {
						if err := f.manager.Report(&cluster.Report{Kind: cluster.NoMajorityReport}, "fe1"); err != nil {
							t.Error(err)
						}
						advanceTime(time.Second)
					}
				}
				report() // followers record nothing
				f.do(func() { f.leader, f.failures = "n1", []error{c.failure} })
				report()
				if got := f.proposed(cluster.IncidentEntry); len(got) != c.want {
					t.Errorf("%d incidents, want %d", len(got), c.want)
				}
				advanceTime(notePause)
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
		advanceTime(time.Second)
		if got := f.proposed(cluster.IncidentEntry); len(got) != 2 { // one for the missing majority, and one for the accusation of n2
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
			advanceTime(atLeast)
			f.do(func() { f.respondAs("n2", 1) })
		}
		advanceTime(healthInterval / 2) // so that the changes below fall between two status requests
		silence(healthInterval)
		advanceTime(healthInterval)
		expect()
		f.do(func() { delete(f.statuses, "n2") })
		advanceTime(5 * healthInterval)
		expect(cluster.SuspicionIncident)
		f.do(func() { f.respondAs("n2", 1) })
		advanceTime(5 * healthInterval)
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
			f.roster.MemberStatuses[indexOfN1].Condition = cluster.Convicted
			f.expel("n2")
		})
		f.manager.MembersChanged()
		advanceTime(time.Minute)
		f.do(func() {
			if f.stopped != nil {
				t.Errorf("one peer has stopped the node: %v", f.stopped)
			}
			f.expel("n3")
		})
		advanceTime(slowPollInterval)
		replaced, ok := errors.AsType[*Replaced](f.stopped)
		if !ok || replaced.Removal.Next != 2 || fmt.Sprint(replaced.Removal.Peers) != "[n2 n3]" {
			t.Errorf("stopped because of %v", f.stopped)
		}
	})
}

// AwaitReplacement asks the peers whether they have removed this node, and gives up if too few respond.
func TestAwaitReplacement(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(f *fake)
		want    bool
		after   time.Duration
	}{
		"not replaced":   {prepare: func(*fake) {}, want: false, after: 0},
		"nobody answers": {prepare: func(f *fake) { clear(f.statuses) }, want: false, after: silenceTimeout},
		"replaced":       {prepare: func(f *fake) { f.expel("n2"); f.expel("n3") }, want: true, after: 0},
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
