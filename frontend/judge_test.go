package frontend

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
)

// reports returns the reports that the nodes got, and checks that all reachable nodes got the same.
func (h *harness) reports() []cluster.Report {
	h.t.Helper()
	synctest.Wait()
	h.fake.mu.Lock()
	defer h.fake.mu.Unlock()
	reports := slices.Clone(h.fake.nodes[0].reports)
	for _, n := range h.fake.nodes[1:] {
		if n.reach == up {
			equal(h.t, reports, n.reports)
		}
	}
	return reports
}

// wantStrikesAndState checks a node's strikes and state.
func (h *harness) wantStrikesAndState(node *fakeNode, strikes int, state cluster.NodeState) {
	h.t.Helper()
	synctest.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if got := h.core.Status(ctx).Nodes[slices.Index(h.fake.nodes, node)]; got.Strikes != strikes || got.State != state {
		h.t.Errorf("%s has %d strikes and is %s, want %d and %s", node.id, got.Strikes, got.State, strikes, state)
	}
}

// wantAccusation checks that the nodes got two reports of wrong answers of a node, and then an
// accusation.
func (h *harness) wantAccusation(node int, indexes ...uint64) {
	h.t.Helper()
	reports := h.reports()
	if len(reports) != 3 {
		h.t.Fatalf("%d reports: %+v", len(reports), reports)
	}
	for i, report := range reports {
		want := cluster.WrongAnswerReport
		if i == 2 {
			want = cluster.AccusationReport
		}
		if report.Kind != want || report.Node != h.node(node).id || report.Incarnation != 1 || report.Strikes != i+1 {
			h.t.Errorf("report %d: %+v", i+1, report)
		}
		equal(h.t, indexes[:i+1], report.Indexes)
		if report.Expected == "" || report.Expected == report.Answered {
			h.t.Errorf("expected %q, answered %q", report.Expected, report.Answered)
		}
	}
}

// slowAnswers delays all answers to reads, so that every node is asked before there is a majority.
func (h *harness) slowAnswers() {
	for _, n := range h.fake.nodes {
		h.fake.setLies(n, lies{answer: func(*cluster.Query, *cluster.Answer) { time.Sleep(time.Millisecond) }})
	}
}

// stateLie is a vote for a wrong state: it alters an arbitrary byte of the digest.
func stateLie(vote *cluster.Vote) { vote.State[5]++ }

// A node is wrong about three writes in a row. Clients get the right answers, and the node is
// accused, with the indexes of the entries.
func TestWrongWritesAreStrikes(t *testing.T) {
	for name, test := range map[string]struct {
		lie        lies
		leaderOnly bool // the lie is in the reply to a proposal, which only the leader n1 sends
	}{
		"results":     {lie: lies{results: alterCapacity(1)}},
		"undisclosed": {lie: lies{results: alterCapacity(1), noResults: true}},
		"state":       {lie: lies{vote: stateLie}},
		"zero results": {lie: lies{
			vote:  func(vote *cluster.Vote) { vote.Results = cluster.DigestOf(cluster.AppendResults(nil, nil)) },
			bytes: func(reply *cluster.BatchReply) { reply.Results = cluster.AppendResults(nil, nil) }}},
		"rubbish": {lie: lies{vote: func(vote *cluster.Vote) { vote.Results = cluster.DigestOf([]byte("rubbish")) },
			bytes: func(reply *cluster.BatchReply) { reply.Results = []byte("rubbish") }}},
		"other bytes than its vote": {
			lie: lies{bytes: func(reply *cluster.BatchReply) { reply.Results = []byte("rubbish") }}, leaderOnly: true,
		},
		"no bytes": {lie: lies{bytes: func(reply *cluster.BatchReply) { reply.Results = nil }},
			leaderOnly: true},
	} {
		for wrong := 1; wrong <= 3 && (wrong == 1 || !test.leaderOnly); wrong++ {
			t.Run(name, func(t *testing.T) {
				withReadyFrontEnd(t, 3, func(h *harness) {
					h.mustSucceed(addEvent(0, 5), immediately)
					h.wantStrikesAndState(h.node(wrong), 0, "healthy")
					h.fake.setLies(h.node(wrong), test.lie)
					var indexes []uint64
					for i := range 3 {
						reply := h.mustSucceed(addEvent(i+1, 5), immediately)
						h.wantEvent(reply, seatCount{capacity: 5})
						indexes = append(indexes, reply.Sequence)
						h.wantStrikesAndState(h.node(wrong), i+1, "suspected")
					}
					h.wantAccusation(wrong, indexes...)
					h.fake.setLies(h.node(wrong), lies{})
					h.mustSucceed(addEvent(5, 5), immediately)
					h.wantStrikesAndState(h.node(wrong), 0, "healthy")
					if reports := h.reports(); len(reports) != 3 {
						t.Errorf("reported after it was right again: %+v", reports[3:])
					}
				})
			})
		}
	}
}

// Votes that come after the decision are judged, too.
func TestLateVotesAreJudged(t *testing.T) {
	for name, lie := range map[string]lies{"results": {results: alterCapacity(1)}, "state": {vote: stateLie},
		"right": {}} {
		t.Run(name, func(t *testing.T) {
			withReadyFrontEnd(t, 3, func(h *harness) {
				h.fake.setLies(h.node(3), lie)
				h.fake.setLagging(h.node(3), true)
				var indexes []uint64
				for i := range 3 {
					indexes = append(indexes, h.mustSucceed(addEvent(i, 5), immediately).Sequence)
				}
				time.Sleep(3 * time.Second) // being late is no reason for a report
				equal(t, 0, len(h.reports()))
				h.fake.setLagging(h.node(3), false)
				if name == "right" {
					equal(t, 0, len(h.reports()))
					return
				}
				reports := h.reports()
				last := reports[len(reports)-1]
				if last.Kind != cluster.AccusationReport || last.Strikes != 3 {
					t.Errorf("got %+v", reports)
				}
				equal(t, indexes, last.Indexes)
			})
		})
	}
}

// In a batch of five commands, only those with wrong results count as strikes, and a right result resets the count. The
// first two strikes in a row are each reported, and the third is an accusation, which is not repeated immediately.
func TestStrikesAreCountedByCommand(t *testing.T) {
	const wrongAnswer, accusation = cluster.WrongAnswerReport, cluster.AccusationReport
	for name, test := range map[string]struct {
		wrong   func(command int) bool // by position in the batch, from 0
		strikes int                    // after the last command
		kinds   []cluster.ReportKind
	}{
		"the first": {
			wrong: func(command int) bool { return command == 0 }, strikes: 0, kinds: []cluster.ReportKind{wrongAnswer},
		},
		"the last two": {
			wrong:   func(command int) bool { return command >= 3 },
			strikes: 2,
			kinds:   []cluster.ReportKind{wrongAnswer, wrongAnswer},
		},
		"all": {
			wrong:   func(int) bool { return true },
			strikes: 5,
			kinds:   []cluster.ReportKind{wrongAnswer, wrongAnswer, accusation},
		},
		"every other": {
			wrong:   func(command int) bool { return command%2 == 0 },
			strikes: 1,
			kinds:   []cluster.ReportKind{wrongAnswer, wrongAnswer, wrongAnswer},
		},
		"the first three": {
			wrong:   func(command int) bool { return command <= 2 },
			strikes: 0,
			kinds:   []cluster.ReportKind{wrongAnswer, wrongAnswer, accusation},
		},
	} {
		t.Run(name, func(t *testing.T) {
			withReadyFrontEnd(t, 3, func(h *harness) {
				old := h.fake.suspendLeadership() // so that the commands gather in one batch
				waitForPolls()
				var results []<-chan outcome
				for i := range 5 {
					results = append(results, h.doInBackground(addEvent(i, 5)))
					synctest.Wait()
				}
				h.fake.setLies(h.node(2), lies{results: func(command int, result *dems.Result) {
					if test.wrong(command) {
						result.Event.Capacity++
					}
				}})
				h.fake.elect(old)
				for _, result := range results {
					h.wantEvent(h.awaitSuccess(result, 3*time.Second), seatCount{capacity: 5})
				}
				var kinds []cluster.ReportKind
				for _, report := range h.reports() {
					kinds = append(kinds, report.Kind)
				}
				equal(t, test.kinds, kinds)
				equal(t, test.strikes, h.core.judge.StrikesOf("n2", h.node(2).incarnation))
			})
		})
	}
}

// A wrong read is a strike. The other nodes get a hint, and nothing enters the log.
func TestWrongReadsAreStrikes(t *testing.T) {
	for wrong := 1; wrong <= 3; wrong++ {
		withReadyFrontEnd(t, 3, func(h *harness) {
			h.mustSucceed(addEvent(1, 5), immediately)
			before := h.fake.logLength()
			h.slowAnswers()
			h.fake.setLies(h.node(wrong), lies{results: alterCapacity(1), answer: answerWith(wrongCapacityOf9)})
			for i := range 3 {
				h.wantEvent(h.mustSucceed(getEvent(1), time.Millisecond), seatCount{capacity: 5})
				h.wantStrikesAndState(h.node(wrong), i+1, "suspected")
			}
			reports := h.reports()
			if len(reports) != 3 || reports[0].Kind != cluster.WrongAnswerReport ||
				reports[1].Kind != cluster.WrongAnswerReport {
				t.Fatalf("got %+v", reports)
			}
			if reports[2].Kind != cluster.AccusationReport || reports[2].Strikes != 3 {
				t.Fatalf("got %+v", reports)
			}
			equal(t, before, h.fake.logLength())
			equal(t, 0, h.hintsAt(wrong))
			equal(t, 3, h.hintsAt(wrong%3+1)) // the next node has a hint for each wrong read
			if !strings.Contains(reports[2].Expected, "capacity 5") || !strings.Contains(reports[2].Answered, "capacity 9") {
				t.Errorf("expected %q, answered %q", reports[2].Expected, reports[2].Answered)
			}
		})
	}
}

// Answers that come after the decision are judged, too.
func TestLateAnswersAreJudged(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		var wrong atomic.Bool
		h.slowAnswers()
		h.fake.setLies(h.node(3), lies{answer: func(_ *cluster.Query, answer *cluster.Answer) {
			time.Sleep(50 * time.Millisecond)
			if wrong.Load() {
				answer.Result = nil
			}
		}})
		for i := range 3 {
			wrong.Store(true)
			h.mustSucceed(getEvent(1), time.Millisecond)
			time.Sleep(60 * time.Millisecond) // until n3 has answered
			h.wantStrikesAndState(h.node(3), 1, "suspected")
			wrong.Store(false)
			h.mustSucceed(getEvent(1), time.Millisecond)
			time.Sleep(60 * time.Millisecond) // until n3 has answered
			h.wantStrikesAndState(h.node(3), 0, "healthy")
			if reports := h.reports(); len(reports) != i+1 {
				t.Errorf("got %+v", reports)
			}
		}
	})
}

// A node that is busy with a read is still asked for the next reads when they are decided.
// Otherwise a node that is wrong and slow would get a single strike.
func TestSlowNodeIsAskedForDecidedReads(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.slowAnswers()
		h.fake.setLies(h.node(3), lies{answer: func(_ *cluster.Query, answer *cluster.Answer) {
			time.Sleep(50 * time.Millisecond)
			answer.Result = nil
		}})
		for range 3 {
			h.mustSucceed(getEvent(1), time.Millisecond)
		}
		time.Sleep(200 * time.Millisecond) // until n3 has answered all three
		h.wantStrikesAndState(h.node(3), 3, "suspected")
	})
}

// hintsAt waits for the queued hints, and returns how many the node with the given number has received.
func (h *harness) hintsAt(node int) (count int) {
	time.Sleep(time.Second)
	h.fake.change(func() { count = len(h.node(node).hints) })
	return count
}

func TestHintsAreLimited(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.slowAnswers()
		h.fake.setLies(h.node(3), lies{answer: answerWith(nil)})
		for range 100 {
			h.mustSucceed(getEvent(1), time.Millisecond)
		}
		// Three hints are needed to start a check. The front end sends up to six at a time, and then pauses for 100 ms.
		if hints := h.hintsAt(1); hints < 3 || hints > 20 {
			t.Errorf("100 wrong reads within 100 ms have caused %d hints", hints)
		}
		equal(t, 100, h.core.judge.StrikesOf("n3", h.node(3).incarnation))
	})
}

// Wrong reads are a problem in the status from the third on if the node runs another version than the majority, and
// otherwise from the fifth on.
func TestHowLongWrongReadsAreAProblem(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setLies(h.node(3), lies{answer: answerWith(wrongCapacityOf9)})
		problemsAfter := func(wrongReads int) (codes []cluster.ProblemCode) {
			for range wrongReads {
				h.mustSucceed(getEvent(1), immediately)
				h.mustSucceed(addEvent(2, 5), time.Second) // resets the strikes, without changing the event that is read
			}
			time.Sleep(3 * time.Second) // the front end compares the nodes' versions once a second
			for _, problem := range h.core.Status(h.t.Context()).Nodes[2].Problems.All() {
				codes = append(codes, problem.Code)
			}
			return codes
		}

		h.fake.change(func() { h.node(3).version = "newer" })
		equal(t, 0, len(problemsAfter(2)))
		equal(t, []cluster.ProblemCode{cluster.VersionDiffers}, problemsAfter(1))
		h.fake.change(func() { h.node(2).version = "newer" }) // n3 has the majority's version now, so its count starts over
		equal(t, 0, len(problemsAfter(0)))

		equal(t, 0, len(problemsAfter(4)))
		equal(t, []cluster.ProblemCode{cluster.WrongReads}, problemsAfter(1))
		time.Sleep(time.Hour) // the problem clears after an hour, but the count stays
		equal(t, 0, len(problemsAfter(0)))
		equal(t, []cluster.ProblemCode{cluster.WrongReads}, problemsAfter(1))
	})
}

// An answer from an older or a newer state is not wrong.
func TestOtherVersionsAreNotWrong(t *testing.T) {
	for name, by := range map[string]int64{"behind": -1, "ahead": 1 << 40} {
		t.Run(name, func(t *testing.T) {
			withReadyFrontEnd(t, 3, func(h *harness) {
				h.mustSucceed(addEvent(1, 5), immediately)
				h.fake.setLies(h.node(3), lies{query: aheadBy(int(by)), answer: func(_ *cluster.Query, answer *cluster.Answer) {
					answer.Version, answer.Result = uint64(int64(answer.Version)+by), wrongCapacityOf9
				}})
				for range 5 {
					h.mustSucceed(getEvent(1), immediately)
				}
				h.wantStrikesAndState(h.node(3), 0, "healthy")
				equal(t, 0, len(h.reports()))
			})
		})
	}
}
