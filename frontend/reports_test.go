package frontend

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/judge"
	"dems/frontend/internal/writes"
)

// Equal results are not enough for a decision: if the states differ, later results will differ.
func TestStatesWithoutAMajority(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		// n1 and n2 alter different bytes of the digest, so all three states differ.
		h.fake.setLies(h.node(1), lies{vote: func(vote *cluster.Vote) { vote.State[1]++ }})
		h.fake.setLies(h.node(2), lies{vote: func(vote *cluster.Vote) { vote.State[2]++ }})
		h.mustFail(addEvent(2, 5), dems.NoMajority, immediately)
		reports := h.reports()
		if len(reports) != 1 || reports[0].Kind != cluster.NoMajorityReport || reports[0].Node != "" || reports[0].Answered == "" {
			t.Errorf("got %+v", reports)
		}
		equal(t, []uint64{uint64(h.fake.logLength())}, reports[0].Indexes)
		for node := 1; node <= 3; node++ {
			h.wantStrikesAndState(h.node(node), 0, "healthy") // it is not known which node is wrong
		}
		h.fake.setLies(h.node(2), lies{})
		h.mustSucceed(addEvent(3, 5), immediately)
	})
}

func TestNoMajorityIsReportedOnceASecond(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.setLies(h.node(2), lies{results: alterCapacity(1)})
		h.fake.setLies(h.node(3), lies{results: alterCapacity(2)})
		for i := range 31 { // one every 100 ms, from second 0 to second 3
			h.mustFail(addEvent(i, 5), dems.NoMajority, writes.VoteTimeout)
			time.Sleep(100 * time.Millisecond)
		}
		if reports := h.reports(); len(reports) != 4 { // at the seconds 0, 1, 2 and 3
			t.Errorf("%d reports in 3 seconds", len(reports))
		}
		if noted := counterValue(t, h.core.metrics.NoMajority); noted != 31 {
			t.Errorf("%d counted", noted)
		}
	})
}

func TestNonvotersAreNotJudged(t *testing.T) {
	withReadyFrontEnd(t, 4, func(h *harness) {
		h.fake.change(func() {
			h.fake.members[3].Suffrage = cluster.Nonvoter
			h.fake.reconfigure()
		})
		waitForPolls()
		h.fake.setLies(h.node(4), lies{results: alterCapacity(1), vote: stateLie})
		for i := range 5 {
			if reply := h.mustSucceed(addEvent(i, 5), immediately); reply.Asked != 3 || reply.Agreeing > 3 {
				t.Errorf("got %+v", reply)
			}
		}
		equal(t, 0, len(h.reports()))
	})
}

// A node whose incarnation is not the one in the configuration does not vote and gets no strikes.
func TestOtherIncarnationsDoNotCount(t *testing.T) {
	for name, incarnation := range map[string]uint64{"earlier": 1, "later": 3, "none": 0} {
		t.Run(name, func(t *testing.T) {
			withReadyFrontEnd(t, 3, func(h *harness) {
				h.fake.change(func() {
					h.fake.members[2].Incarnation = 2
					h.fake.reconfigure()
					h.node(3).incarnation = incarnation
				})
				waitForPolls()
				h.slowAnswers()
				h.fake.setLies(h.node(3), lies{results: alterCapacity(1), answer: answerWith(nil)})
				for i := range 5 {
					h.mustSucceed(addEvent(i, 5), immediately)
					h.mustSucceed(getEvent(i), time.Millisecond)
				}
				equal(t, 0, len(h.reports()))
				// Even its right results do not count, so n1 has no majority without n2.
				h.fake.setLies(h.node(3), lies{})
				h.fake.setReach(h.node(2), dead)
				h.mustFail(addEvent(6, 5), dems.Indeterminate, requestDeadline)
				h.mustFail(getEvent(1), dems.Unavailable, requestDeadline)
				// As the configured incarnation, n3 does count.
				h.fake.change(func() { h.node(3).incarnation = 2 })
				h.fake.setReach(h.node(2), up)
				waitForPolls()
				h.fake.setReach(h.node(2), dead)
				h.mustSucceed(addEvent(7, 5), writes.LeaderTimeout)
				h.mustSucceed(getEvent(7), time.Millisecond)
			})
		})
	}
}

// A new incarnation begins without strikes.
func TestNewIncarnationHasNoStrikes(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.setLies(h.node(3), lies{results: alterCapacity(1)})
		h.mustSucceed(addEvent(1, 5), immediately)
		h.mustSucceed(addEvent(2, 5), immediately)
		h.wantStrikesAndState(h.node(3), 2, "suspected")
		h.fake.change(func() {
			h.fake.members[2].Incarnation, h.node(3).incarnation = 2, 2
			h.fake.reconfigure()
		})
		waitForPolls()
		h.wantStrikesAndState(h.node(3), 0, "healthy")
		h.mustSucceed(addEvent(3, 5), immediately)
		h.wantStrikesAndState(h.node(3), 1, "suspected")
		last := h.reports()[2] // after the two about the first incarnation
		if last.Kind != cluster.WrongAnswerReport || last.Incarnation != 2 || last.Strikes != 1 {
			t.Errorf("got %+v", last)
		}
	})
}

// The status shows n3 in a state that follows from its condition, but only if a majority reports that condition.
func TestStatesOfNodes(t *testing.T) {
	for name, test := range map[string]struct {
		condition  cluster.Condition
		reporters  int // how many nodes report the condition
		duplicates int // how many additional times each of them lists it
		change     func(n *fakeNode)
		want       cluster.NodeState
	}{
		"correct":     {condition: cluster.Correct, reporters: 3, want: "healthy"},
		"convicted":   {condition: cluster.Convicted, reporters: 3, want: "incorrect"},
		"quarantined": {condition: cluster.Quarantined, reporters: 2, want: "incorrect"},
		"expelled":    {condition: cluster.Expelled, reporters: 2, want: "replacing"},
		"rejoining":   {condition: cluster.Rejoining, reporters: 3, want: "replacing"},
		"rejoining, not ready": {
			condition: cluster.Rejoining,
			reporters: 3,
			change:    func(n *fakeNode) { n.unready = true },
			want:      "replacing",
		},
		"expelled and gone": {
			condition: cluster.Expelled, reporters: 2, change: func(n *fakeNode) { n.reach = dead }, want: "replacing",
		},
		"not ready":                  {condition: cluster.Correct, reporters: 3, change: func(n *fakeNode) { n.unready = true }, want: "down"},
		"convicted, says one node":   {condition: cluster.Convicted, reporters: 1, want: "healthy"},
		"one node says so ten times": {condition: cluster.Convicted, reporters: 1, duplicates: 9, want: "healthy"},
	} {
		t.Run(name, func(t *testing.T) {
			withReadyFrontEnd(t, 3, func(h *harness) {
				member := cluster.MemberStatus{Node: "n3", Incarnation: 1, Condition: test.condition}
				for i, n := range h.fake.nodes[:test.reporters] {
					h.fake.setLies(n, lies{status: func(status *cluster.NodeStatus) {
						member := member
						member.Since = uint64(i) // the nodes need not agree on when the condition began
						status.MemberStatuses = slices.Repeat([]cluster.MemberStatus{member}, 1+test.duplicates)
					}})
				}
				if test.change != nil {
					h.fake.change(func() { test.change(h.node(3)) })
				}
				waitForPolls()
				h.wantStrikesAndState(h.node(3), 0, test.want)
				h.wantStrikesAndState(h.node(1), 0, "healthy")
			})
		})
	}
}

// Only a limited number of reports is queued for a node that hangs. The other nodes get theirs immediately.
func TestReportsToANodeThatHangs(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.setReach(h.node(2), hanging)
		for strikes := 1; strikes <= 3*judge.ReportLimit; strikes++ {
			h.core.judge.Report(cluster.Report{Kind: cluster.WrongAnswerReport, Node: "n3", Incarnation: 1,
				Strikes: strikes})
			synctest.Wait()
		}
		h.core.judge.Report(cluster.Report{Kind: cluster.AccusationReport, Node: "n3", Incarnation: 1,
			Strikes: 3})
		synctest.Wait()
		h.fake.mu.Lock()
		if reports := len(h.node(1).reports); reports != 3*judge.ReportLimit+1 {
			t.Errorf("n1 got %d reports", reports)
		}
		h.fake.mu.Unlock()
		h.fake.setReach(h.node(2), up)
		synctest.Wait()
		h.fake.mu.Lock()
		defer h.fake.mu.Unlock()
		reports := h.node(2).reports
		// n2 gets the report that was being sent, and a full queue, in which the accusation has displaced another
		// report.
		if len(reports) != judge.ReportLimit+1 || reports[judge.ReportLimit].Kind != cluster.AccusationReport {
			t.Errorf("n2 got %d reports", len(reports))
		}
	})
}
