package writes

import (
	"testing"
	"testing/synctest"

	"dems"
	"dems/frontend/internal/members"
	"dems/internal/wait"
)

// The stream has two bookings of one customer, and then one of another. DoSome returns the results up to the first
// skipped command, and its caller sends the rest again, unless there is an error. So if the nodes have executed a
// command after a skipped one, DoSome has to fail.
func TestNoCommandOfAStreamRunsTwice(t *testing.T) {
	const (
		ok       = dems.OK
		failed   = dems.CommandFailed // the command has triggered a bug, and the nodes have refused it
		heldBack = dems.RateLimited   // not executed, because similar commands have triggered a bug
		skipped  = dems.Unavailable   // not executed, because of an earlier command in the batch
	)
	type codes = []dems.Code

	for name, test := range map[string]struct {
		batches []codes // the results of each proposal; one that is missing has no majority
		results codes   // what DoSome returns
		err     dems.Code
	}{
		"a refusal":                 {batches: []codes{{ok, failed, skipped}}, results: codes{ok, failed}},
		"another request's refusal": {batches: []codes{{skipped, skipped, skipped}, {ok, ok, ok}}, results: codes{ok, ok, ok}},
		"all are held back":         {batches: []codes{{heldBack, skipped, heldBack}}, results: codes{heldBack}},
		"another user overtakes":    {batches: []codes{{heldBack, skipped, ok}}, results: codes{heldBack}, err: dems.Indeterminate},
		"another user fails":        {batches: []codes{{heldBack, skipped, failed}}, results: codes{heldBack}, err: dems.Indeterminate},
		"the first is overtaken":    {batches: []codes{{skipped, skipped, ok}}, results: nil, err: dems.Indeterminate},
		"the last has no majority":  {batches: []codes{{heldBack, skipped}}, results: codes{heldBack}, err: dems.NoMajority},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := &Proposer{queue: queue{filled: wait.NewSignal()}, acknowledged: new(members.Acknowledged)}
				go answerBatches(p, test.batches)

				replies, err := p.DoSome(t.Context(), []dems.Command{book(1, 1), book(1, 2), book(2, 1)})

				var results codes
				for _, result := range replies.Results {
					results = append(results, result.Code)
				}
				equal(t, test.results, results)
				equal(t, test.err, dems.CodeOf(err))
			})
		})
	}
}

// answerBatches answers one request for each list of codes. Any additional request fails the test with a deadlock.
func answerBatches(p *Proposer, batches [][]dems.Code) {
	for _, codes := range batches {
		synctest.Wait()
		r := p.queue.take(1)[0]

		var got answer
		for _, code := range codes {
			got.replies.Results = append(got.replies.Results, dems.Result{Code: code})
		}
		if len(codes) < len(r.commands) {
			got.err = &dems.Error{Code: dems.NoMajority}
		}
		r.answer(got)
	}
}
