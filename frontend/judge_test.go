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
	"dems/frontend/internal/members"
)

// reports returns the reports that the nodes got, and checks that all reachable nodes got the same.
func (h *harness) reports() []cluster.Report {
	h.t.Helper()
	synctest.Wait()
	h.w.mu.Lock()
	defer h.w.mu.Unlock()
	reports := slices.Clone(h.w.nodes[0].reports)
	for _, n := range h.w.nodes[1:] {
		if n.reach == up {
			equal(h.t, reports, n.reports)
		}
	}
	return reports
}

// wantStrikes checks a node's strikes and state.
func (h *harness) wantStrikes(node, strikes int, state cluster.NodeState) {
	h.t.Helper()
	synctest.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if got := h.core.Status(ctx).Nodes[node-1]; got.Strikes != strikes || got.State != state {
		h.t.Errorf("n%d has %d strikes and is %s, want %d and %s", node, got.Strikes, got.State, strikes, state)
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
	for _, n := range h.w.nodes {
		h.w.setLies(n, lies{answer: func(*cluster.Query, *cluster.Answer) { time.Sleep(time.Millisecond) }})
	}
}

// stateLie is a vote for a wrong state.
func stateLie(vote *cluster.Vote) { vote.State[5]++ }

// A node is wrong about three writes in a row. Clients get the right answers, and the node is
// accused, with the indexes of the entries.
func TestWrongWritesAreStrikes(t *testing.T) {
	for name, test := range map[string]struct {
		lie        lies
		leaderOnly bool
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
				ready(t, 3, func(h *harness) {
					h.must(addEvent(0, 5), 0)
					h.wantStrikes(wrong, 0, "healthy")
					h.w.setLies(h.node(wrong), test.lie)
					var indexes []uint64
					for i := range 3 {
						reply := h.must(addEvent(i+1, 5), 0)
						h.wantView(reply, 5, 0)
						indexes = append(indexes, reply.Sequence)
						h.wantStrikes(wrong, i+1, "suspected")
					}
					h.wantAccusation(wrong, indexes...)
					h.w.setLies(h.node(wrong), lies{})
					h.must(addEvent(5, 5), 0)
					h.wantStrikes(wrong, 0, "healthy")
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
			ready(t, 3, func(h *harness) {
				h.w.setLies(h.node(3), lie)
				h.w.setLagging(h.node(3), true)
				var indexes []uint64
				for i := range 3 {
					indexes = append(indexes, h.must(addEvent(i, 5), 0).Sequence)
				}
				time.Sleep(3 * time.Second)
				equal(t, 0, len(h.reports()))
				h.w.setLagging(h.node(3), false)
				if name == "right" {
					equal(t, 0, len(h.reports()))
					return
				}
				h.reports()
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

// In a batch, only the commands with wrong results count as strikes.
func TestStrikesAreCountedByCommand(t *testing.T) {
	for name, test := range map[string]struct {
		wrong   func(command int) bool
		strikes int
		kinds   []cluster.ReportKind
	}{
		"the first":    {func(command int) bool { return command == 0 }, 0, []cluster.ReportKind{1}},
		"the last two": {func(command int) bool { return command >= 3 }, 2, []cluster.ReportKind{1, 1}},
		"all":          {func(int) bool { return true }, 5, []cluster.ReportKind{1, 1, 2}},
		"every other":  {func(command int) bool { return command%2 == 0 }, 1, []cluster.ReportKind{1, 1, 1}},
		"three, right": {func(command int) bool { return command <= 2 }, 0, []cluster.ReportKind{1, 1, 2}},
	} {
		t.Run(name, func(t *testing.T) {
			ready(t, 3, func(h *harness) {
				old := h.w.suspendLeadership()
				time.Sleep(2 * members.PollInterval)
				var results []<-chan outcome
				for i := range 5 {
					results = append(results, h.background(addEvent(i, 5)))
					synctest.Wait()
				}
				h.w.setLies(h.node(2), lies{results: func(command int, result *dems.Result) {
					if test.wrong(command) {
						result.Event.Capacity++
					}
				}})
				h.w.elect(old)
				for _, result := range results {
					h.wantView(h.await(result, 3*time.Second), 5, 0)
				}
				var kinds []cluster.ReportKind
				for _, report := range h.reports() {
					kinds = append(kinds, report.Kind)
				}
				equal(t, test.kinds, kinds)
				equal(t, test.strikes, h.core.judge.StrikesOf("n2", 1))
			})
		})
	}
}

// A wrong read is a strike. The read is ordered through the log, where every node votes on it.
func TestWrongReadsAreStrikes(t *testing.T) {
	for wrong := 1; wrong <= 3; wrong++ {
		ready(t, 3, func(h *harness) {
			h.must(addEvent(1, 5), 0)
			before := h.w.length()
			h.slowAnswers()
			h.w.setLies(h.node(wrong), lies{results: alterCapacity(1), answer: answerWith(capacity9)})
			var indexes []uint64
			for i := range 3 {
				h.wantView(h.must(getEvent(1), time.Millisecond), 5, 0)
				h.wantStrikes(wrong, i+1, "suspected")
				indexes = append(indexes, uint64(before+1+i))
			}
			reports := h.reports()
			if len(reports) != 3 || reports[0].Kind != cluster.WrongAnswerReport ||
				reports[1].Kind != cluster.WrongAnswerReport {
				t.Fatalf("got %+v", reports)
			}
			// The accusation names the first two rechecks.
			if reports[2].Kind != cluster.AccusationReport || reports[2].Strikes != 3 {
				t.Fatalf("got %+v", reports)
			}
			equal(t, indexes[:2], reports[2].Indexes)
			if ordered, _ := h.applied(getEvent(1)); ordered != 3 {
				t.Errorf("the read was ordered %d times", ordered)
			}
			if !strings.Contains(reports[2].Expected, "capacity 5") || !strings.Contains(reports[2].Answered, "capacity 9") {
				t.Errorf("expected %q, answered %q", reports[2].Expected, reports[2].Answered)
			}
		})
	}
}

// Answers that come after the decision are judged, too.
func TestLateAnswersAreJudged(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.must(addEvent(1, 5), 0)
		var wrong atomic.Bool
		h.slowAnswers()
		h.w.setLies(h.node(3), lies{answer: func(_ *cluster.Query, answer *cluster.Answer) {
			time.Sleep(50 * time.Millisecond)
			if wrong.Load() {
				answer.Result = nil
			}
		}})
		for i := range 3 {
			wrong.Store(true)
			h.must(getEvent(1), time.Millisecond)
			time.Sleep(60 * time.Millisecond)
			h.wantStrikes(3, 1, "suspected")
			wrong.Store(false)
			h.must(getEvent(1), time.Millisecond)
			time.Sleep(60 * time.Millisecond)
			h.wantStrikes(3, 0, "healthy")
			if reports := h.reports(); len(reports) != i+1 {
				t.Errorf("got %+v", reports)
			}
		}
	})
}

// A node that is busy with a read is still asked for the next reads when they are decided.
// Otherwise a node that is wrong and slow would get a single strike.
func TestSlowNodeIsAskedForDecidedReads(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.must(addEvent(1, 5), 0)
		h.slowAnswers()
		h.w.setLies(h.node(3), lies{answer: func(_ *cluster.Query, answer *cluster.Answer) {
			time.Sleep(50 * time.Millisecond)
			answer.Result = nil
		}})
		for range 3 {
			h.must(getEvent(1), time.Millisecond)
		}
		time.Sleep(200 * time.Millisecond)
		h.wantStrikes(3, 3, "suspected")
	})
}

// Only one recheck against a node is under way, however many reads it answers wrongly.
func TestRechecksAreLimited(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.must(addEvent(1, 5), 0)
		h.slowAnswers()
		h.w.setLies(h.node(3), lies{answer: answerWith(nil)})
		slow := h.node(1).lies.answer
		h.w.setLies(h.node(1), lies{answer: slow, propose: func(
			ctx context.Context, entry []byte, next proposal,
		) (batchReply, error) {
			time.Sleep(200 * time.Millisecond)
			return next(ctx, entry)
		}})
		for range 100 {
			h.must(getEvent(1), time.Millisecond)
		}
		time.Sleep(time.Second)
		ordered, _ := h.applied(getEvent(1))
		if ordered != 1 {
			t.Errorf("ordered %d times", ordered)
		}
		equal(t, 100, h.core.judge.StrikesOf("n3", 1)) // a right vote on the recheck does not clear the strikes
	})
}

// An answer of a lower or a higher version is not wrong.
func TestOtherVersionsAreNotWrong(t *testing.T) {
	for name, by := range map[string]int64{"behind": -1, "ahead": 1 << 40} {
		t.Run(name, func(t *testing.T) {
			ready(t, 3, func(h *harness) {
				h.must(addEvent(1, 5), 0)
				h.w.setLies(h.node(3), lies{answer: func(_ *cluster.Query, answer *cluster.Answer) {
					answer.Version, answer.Result = uint64(int64(answer.Version)+by), nil
				}})
				for range 5 {
					h.must(getEvent(1), 0)
				}
				h.wantStrikes(3, 0, "healthy")
				equal(t, 0, len(h.reports()))
			})
		})
	}
}
