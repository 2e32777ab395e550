package frontend

import (
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// A node that was lagging sends many votes at once. The front end fetches the results behind each wrong vote, which
// takes a moment. A right vote needs no fetch, but must not be counted ahead of the wrong ones before it.
func TestVotesOfALaggingNodeCountInOrder(t *testing.T) {
	for _, test := range []struct {
		votes   string // w: wrong, r: right
		strikes int    // the wrong votes since the last right one
		state   cluster.NodeState
	}{
		{votes: "wwr", strikes: 0, state: cluster.Healthy},
		{votes: "wrww", strikes: 2, state: cluster.Suspected},
		{votes: "wrwrwr", strikes: 0, state: cluster.Healthy},
	} {
		t.Run(test.votes, func(t *testing.T) {
			withReadyFrontEnd(t, 3, func(h *harness) {
				h.fake.setLagging(h.node(3), true)
				for i := range test.votes {
					h.mustSucceed(addEvent(i, 5), immediately)
				}

				votes := test.votes
				h.fake.setLies(h.node(3), lies{
					bytes: func(*cluster.BatchReply) { time.Sleep(time.Millisecond) },
					results: func(_ int, result *dems.Result) {
						if votes[0] == 'w' {
							result.Event.Capacity++
						}
						votes = votes[1:]
					},
				})
				h.fake.setLagging(h.node(3), false)
				time.Sleep(time.Second) // until all votes have been judged

				h.wantStrikesAndState(h.node(3), test.strikes, test.state)
				accuses := func(report cluster.Report) bool { return report.Kind == cluster.AccusationReport }
				if slices.ContainsFunc(h.reports(), accuses) {
					t.Error("the node is accused without three wrong answers in a row")
				}
			})
		})
	}
}
