package frontend

import (
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// A node that was lagging sends many votes at once, and takes a moment to provide the results for the wrong ones.
func TestVotesOfALaggingNodeCountInOrder(t *testing.T) {
	for _, test := range []struct {
		votes   string // w: wrong, r: right
		strikes int
		state   cluster.NodeState
	}{
		{"wwr", 0, cluster.Healthy},
		{"wrww", 2, cluster.Suspected},
		{"wrwrwr", 0, cluster.Healthy},
	} {
		t.Run(test.votes, func(t *testing.T) {
			ready(t, 3, func(h *harness) {
				h.w.setLagging(h.node(3), true)
				for i := range test.votes {
					h.must(addEvent(i, 5), 0)
				}

				votes := test.votes
				h.w.setLies(h.node(3), lies{
					bytes: func(*cluster.BatchReply) { time.Sleep(time.Millisecond) },
					results: func(_ int, result *dems.Result) {
						if votes[0] == 'w' {
							result.Event.Capacity++
						}
						votes = votes[1:]
					},
				})
				h.w.setLagging(h.node(3), false)
				time.Sleep(time.Second)

				h.wantStrikes(3, test.strikes, test.state)
				accuses := func(report cluster.Report) bool { return report.Kind == cluster.AccusationReport }
				if slices.ContainsFunc(h.reports(), accuses) {
					t.Error("the node is accused without three wrong answers in a row")
				}
			})
		})
	}
}
