package judge

import (
	"testing"

	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/work"
)

// A full queue drops a report of a wrong answer before an accusation.
func TestAccusationsAreNotDropped(t *testing.T) {
	n, r := &members.Node{}, newReporter(nil, work.NewGroup(), nil, nil) // nothing is sent
	r.queues.Add(n, cluster.Report{Kind: cluster.AccusationReport, Node: "n2", Incarnation: 1})
	for strikes := range 2 * ReportLimit {
		r.queues.Add(n, cluster.Report{Kind: cluster.WrongAnswerReport, Node: "n2", Incarnation: 1, Strikes: strikes})
	}
	waiting := r.queues.Waiting(n)
	if len(waiting) != ReportLimit || waiting[0].Kind != cluster.AccusationReport {
		t.Errorf("%d wait, the first is %+v", len(waiting), waiting[0])
	}
}

func TestRightAnswersDoNotAllocate(t *testing.T) {
	j := New(nil, nil, nil, nil)
	j.mu.Lock()
	defer j.mu.Unlock()
	if cost := testing.AllocsPerRun(100, func() { j.right("n1", 1) }); cost != 0 {
		t.Errorf("%v allocations", cost)
	}
}
