package judge

import (
	"testing"

	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/work"
)

// A full queue drops a report of a single wrong answer before an accusation, which reports three in a row.
func TestAccusationsAreNotDropped(t *testing.T) {
	n, r := &members.Node{}, newReporter(nil, work.NewGroup(), nil, nil) // the group is not open, so the reports stay queued
	r.queues.Add(n, cluster.Report{Kind: cluster.AccusationReport, Node: "n2", Incarnation: 1})
	for strikes := range 2 * ReportLimit {
		r.queues.Add(n, cluster.Report{Kind: cluster.WrongAnswerReport, Node: "n2", Incarnation: 1, Strikes: strikes})
	}
	waiting := r.queues.Waiting(n)
	if len(waiting) != ReportLimit || waiting[0].Kind != cluster.AccusationReport {
		t.Errorf("%d wait, the first is %+v", len(waiting), waiting[0])
	}
}

// Nearly every answer is right, so counting one has to be cheap.
func TestRightAnswersDoNotAllocate(t *testing.T) {
	const incarnation = 1
	j := New(nil, nil, nil, nil)
	j.mu.Lock() // callers of right hold it
	defer j.mu.Unlock()
	if cost := testing.AllocsPerRun(100, func() { j.right("n1", incarnation) }); cost != 0 {
		t.Errorf("%v allocations", cost)
	}
}
