package writes

import (
	"testing"
	"testing/synctest"

	"dems"
	"dems/frontend/internal/members"
	"dems/internal/wait"
)

// The caller of DoSome sends the commands without a result again, unless there is an error.
func TestNoCommandOfAStreamRunsTwice(t *testing.T) {
	const ok, failed, heldBack, skipped = dems.OK, dems.CommandFailed, dems.RateLimited, dems.Unavailable
	type codes = []dems.Code

	for name, test := range map[string]struct {
		batches []codes // the results of each proposal; one that is missing has no majority
		results codes
		err     dems.Code
	}{
		"a refusal":                 {[]codes{{ok, failed, skipped}}, codes{ok, failed}, ok},
		"another request's refusal": {[]codes{{skipped, skipped, skipped}, {ok, ok, ok}}, codes{ok, ok, ok}, ok},
		"all are held back":         {[]codes{{heldBack, skipped, heldBack}}, codes{heldBack}, ok},
		"another user overtakes":    {[]codes{{heldBack, skipped, ok}}, codes{heldBack}, dems.Indeterminate},
		"another user fails":        {[]codes{{heldBack, skipped, failed}}, codes{heldBack}, dems.Indeterminate},
		"the first is overtaken":    {[]codes{{skipped, skipped, ok}}, nil, dems.Indeterminate},
		"the last has no majority":  {[]codes{{heldBack, skipped}}, codes{heldBack}, dems.NoMajority},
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
