package frontend

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/judge"
	"dems/frontend/internal/members"
	"dems/frontend/internal/writes"
)

// Equal results are not enough for a decision: if the states differ, later results will differ.
func TestStatesWithoutAMajority(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.must(addEvent(1, 5), 0)
		h.w.setLies(h.node(1), lies{vote: func(vote *cluster.Vote) { vote.State[1]++ }})
		h.w.setLies(h.node(2), lies{vote: func(vote *cluster.Vote) { vote.State[2]++ }})
		h.fails(addEvent(2, 5), dems.NoMajority, 0)
		reports := h.reports()
		if len(reports) != 1 || reports[0].Kind != cluster.NoMajorityReport || reports[0].Node != "" || reports[0].Answered == "" {
			t.Errorf("got %+v", reports)
		}
		equal(t, []uint64{uint64(h.w.length())}, reports[0].Indexes)
		for node := 1; node <= 3; node++ {
			h.wantStrikes(node, 0, "healthy") // it is not known which node is wrong
		}
		h.w.setLies(h.node(2), lies{})
		h.must(addEvent(3, 5), 0)
	})
}

func TestNoMajorityIsReportedOnceASecond(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.w.setLies(h.node(2), lies{results: alterCapacity(1)})
		h.w.setLies(h.node(3), lies{results: alterCapacity(2)})
		for i := range 31 {
			h.fails(addEvent(i, 5), dems.NoMajority, writes.VoteTimeout)
			time.Sleep(100 * time.Millisecond)
		}
		if reports := h.reports(); len(reports) != 4 {
			t.Errorf("%d reports in 3 seconds", len(reports))
		}
		if noted := counterValue(t, h.core.metrics.NoMajority); noted != 31 {
			t.Errorf("%d counted", noted)
		}
	})
}

func TestNonvotersAreNotJudged(t *testing.T) {
	ready(t, 4, func(h *harness) {
		h.w.change(func() {
			h.w.members[3].Suffrage = cluster.Nonvoter
			h.w.configuration++
		})
		time.Sleep(2 * members.PollInterval)
		h.w.setLies(h.node(4), lies{results: alterCapacity(1), vote: stateLie})
		for i := range 5 {
			if reply := h.must(addEvent(i, 5), 0); reply.Asked != 3 || reply.Agreeing > 3 {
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
			ready(t, 3, func(h *harness) {
				h.w.change(func() {
					h.w.members[2].Incarnation = 2
					h.w.configuration++
					h.node(3).incarnation = incarnation
				})
				time.Sleep(2 * members.PollInterval)
				h.slowAnswers()
				h.w.setLies(h.node(3), lies{results: alterCapacity(1), answer: answerWith(nil)})
				for i := range 5 {
					h.must(addEvent(i, 5), 0)
					h.must(getEvent(i), time.Millisecond)
				}
				equal(t, 0, len(h.reports()))
				h.w.setLies(h.node(3), lies{})
				h.w.set(h.node(2), dead)
				h.fails(addEvent(6, 5), dems.Indeterminate, requestDeadline)
				h.fails(getEvent(1), dems.Unavailable, requestDeadline)
				h.w.change(func() { h.node(3).incarnation = 2 })
				h.w.set(h.node(2), up)
				time.Sleep(2 * members.PollInterval)
				h.w.set(h.node(2), dead)
				h.must(addEvent(7, 5), writes.LeaderTimeout)
				h.must(getEvent(7), time.Millisecond)
			})
		})
	}
}

// A new incarnation begins without strikes.
func TestNewIncarnationHasNoStrikes(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.w.setLies(h.node(3), lies{results: alterCapacity(1)})
		h.must(addEvent(1, 5), 0)
		h.must(addEvent(2, 5), 0)
		h.wantStrikes(3, 2, "suspected")
		h.w.change(func() {
			h.w.members[2].Incarnation, h.node(3).incarnation = 2, 2
			h.w.configuration++
		})
		time.Sleep(2 * members.PollInterval)
		h.wantStrikes(3, 0, "healthy")
		h.must(addEvent(3, 5), 0)
		h.wantStrikes(3, 1, "suspected")
		last := h.reports()[2]
		if last.Kind != cluster.WrongAnswerReport || last.Incarnation != 2 || last.Strikes != 1 {
			t.Errorf("got %+v", last)
		}
	})
}

func TestStatesOfNodes(t *testing.T) {
	for name, test := range map[string]struct {
		member cluster.Condition
		saying int // nodes that report the condition
		change func(n *fakeNode)
		want   cluster.NodeState
	}{
		"correct":                    {cluster.Correct, 3, nil, "healthy"},
		"convicted":                  {cluster.Convicted, 3, nil, "incorrect"},
		"quarantined":                {cluster.Quarantined, 2, nil, "incorrect"},
		"expelled":                   {cluster.Expelled, 2, nil, "replacing"},
		"rejoining":                  {cluster.Rejoining, 3, nil, "replacing"},
		"rejoining, not ready":       {cluster.Rejoining, 3, func(n *fakeNode) { n.unready = true }, "replacing"},
		"expelled and gone":          {cluster.Expelled, 2, func(n *fakeNode) { n.reach = dead }, "replacing"},
		"not ready":                  {cluster.Correct, 3, func(n *fakeNode) { n.unready = true }, "down"},
		"convicted, says one node":   {cluster.Convicted, 1, nil, "healthy"},
		"one node says so ten times": {cluster.Convicted, 10, nil, "healthy"},
	} {
		t.Run(name, func(t *testing.T) {
			ready(t, 3, func(h *harness) {
				member := cluster.MemberStatus{Node: "n3", Incarnation: 1, Condition: test.member}
				for i, n := range h.w.nodes[:min(test.saying, 3)] {
					times := 1
					if test.saying > 3 {
						if times = test.saying; i > 0 {
							break
						}
					}
					h.w.setLies(n, lies{status: func(status *cluster.NodeStatus) {
						member := member
						member.Since = uint64(i) // makes no difference
						status.MemberStatuses = slices.Repeat([]cluster.MemberStatus{member}, times)
					}})
				}
				if test.change != nil {
					h.w.change(func() { test.change(h.node(3)) })
				}
				time.Sleep(2 * members.PollInterval)
				h.wantStrikes(3, 0, test.want)
				h.wantStrikes(1, 0, "healthy")
			})
		})
	}
}

// Only a limited number of reports is queued for a node that hangs. The other nodes get theirs immediately.
func TestReportsToANodeThatHangs(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.w.set(h.node(2), hanging)
		for strikes := 1; strikes <= 3*judge.ReportLimit; strikes++ {
			h.core.judge.Report(cluster.Report{Kind: cluster.WrongAnswerReport, Node: "n3", Incarnation: 1,
				Strikes: strikes})
			synctest.Wait()
		}
		h.core.judge.Report(cluster.Report{Kind: cluster.AccusationReport, Node: "n3", Incarnation: 1,
			Strikes: 3})
		synctest.Wait()
		h.w.mu.Lock()
		if reports := len(h.node(1).reports); reports != 3*judge.ReportLimit+1 {
			t.Errorf("n1 got %d reports", reports)
		}
		h.w.mu.Unlock()
		h.w.set(h.node(2), up)
		synctest.Wait()
		h.w.mu.Lock()
		defer h.w.mu.Unlock()
		reports := h.node(2).reports
		if len(reports) != judge.ReportLimit+1 || reports[judge.ReportLimit].Kind != cluster.AccusationReport {
			t.Errorf("n2 got %d reports", len(reports))
		}
	})
}
