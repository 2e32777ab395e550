package writes

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/program/crash"
	"dems/quorum"
)

// answerWhole answers every request with the majority's results.
func (r *batchRun) answerWhole(v *members.View, count *quorum.Count) {
	r.recordLeaderProven()

	// A panic in the decoder must not crash the process. The client would retry with the same idempotency key, get the
	// same results, and crash the next front end, too.
	var results []dems.Result
	var entry cluster.Digest
	err := crash.Catch(r.proposer.logger, "the results of a batch", func() (err error) {
		results, entry, err = cluster.DecodeExecuted(count.Winner.Bytes)
		return err
	})
	requests := r.requestsOfEntry(entry, len(results))
	r.judge(r.batch.decide(v, count, requests))

	switch {
	case err != nil:
		// The nodes may have executed the batch, but its outcome is unknown.
		r.proposer.logger.Error("the outcome of some writes is unknown, because the majority's results cannot be decoded",
			"batch", r.batch.number, "error", err)
		r.answerAll(dems.Indeterminate)
	case len(results) == 0:
		// The nodes no longer know the session, so they did not execute this attempt. They may have executed an earlier
		// attempt while they still knew it.
		r.session.lost()
		r.requeue(r.attempts() > 1)
	case requests == nil:
		// The nodes have executed something else under this batch's number. If the batch was proposed at all, that
		// may include some of its commands.
		r.judgeAlteredBatch(v, count.Winner.Index)
		r.requeue(len(r.variants) > 0)
	default:
		for _, request := range requests {
			own := len(request.commands)
			r.answer(request, Replies{Results: results[:own:own], Agreeing: count.Agreeing}, v)
			results = results[own:]
		}
	}
}

// answerEach decides each command separately, because the nodes' results for the whole batch have no majority. Two
// nodes that are wrong about different commands still leave a majority for every command. A command without a majority
// fails with NoMajority.
func (r *batchRun) answerEach(v *members.View) {
	r.proposer.metrics.Split.Inc()
	decided, ballots := r.batch.decideEach(v, r.variants)
	r.judge(ballots)
	each := r.batch.decision.Load().Each
	if slices.ContainsFunc(each, func(command quorum.CommandResult) bool { return command.Agreeing == 0 }) {
		r.reportNoMajority(ballots)
	}

	for _, request := range decided.requests {
		own := len(request.commands)
		if replies := decidedPrefix(each[:own]); len(replies.Results) > 0 {
			r.answer(request, replies, v)
		}
		each = each[own:]
	}
	r.answerAll(dems.NoMajority) // only the requests that have no answer yet
}

// decidedPrefix returns the results before the first command without a majority.
func decidedPrefix(commands []quorum.CommandResult) Replies {
	replies := Replies{Agreeing: commands[0].Agreeing}
	for i := range commands {
		if commands[i].Agreeing == 0 {
			break
		}
		replies.Results = append(replies.Results, commands[i].Result)
		replies.Agreeing = min(replies.Agreeing, commands[i].Agreeing)
	}
	return replies
}

// answerStopped answers every request when the front end stops.
func (r *batchRun) answerStopped() {
	if r.attempts() > 0 { // the nodes may still execute the batch
		r.answerAll(dems.Indeterminate)
		return
	}
	for _, request := range r.batch.requests {
		request.answer(answer{err: request.notExecutedError()})
	}
}

// requestsOfEntry returns the requests of the variant (the proposed version of the batch) that the nodes have executed.
// entry is the digest of the log entry that they executed, and results is the number of their results. It returns nil
// if no variant matches.
//
// The match need not be the newest variant. A node that claimed to have rejected the batch may have appended it anyway,
// before some of its requests were abandoned.
func (r *batchRun) requestsOfEntry(entry cluster.Digest, results int) []*request {
	for _, proposed := range r.variants {
		if proposed.entry == entry && countCommands(proposed.requests) == results {
			return proposed.requests
		}
	}
	return nil
}

// judgeAlteredBatch is called if the log entry at index has this batch's number, but other commands. The node to which
// the batch was proposed must have altered it, or have appended a forged batch first. If there was only one attempt,
// that node is known, and gets a strike.
func (r *batchRun) judgeAlteredBatch(v *members.View, index uint64) {
	r.proposer.logger.Error("the nodes executed a different batch of writes than this front end sent",
		"batch", r.batch.number, "index", index)
	if r.attempt == nil || r.attempts() > 1 { // it may have been any of several nodes
		return
	}
	r.proposer.targets.fail(r.attempt.target)
	evidence := quorum.Evidence{Index: index, Expected: "the batch that it was given", Answered: "another batch"}
	for _, voter := range v.Incarnations {
		if r.attempt.target.Node.Is(voter.Node) {
			r.proposer.judge.CountWrong(voter, evidence)
		}
	}
}

// answer answers request with replies, the majority's results for all of its commands or for a prefix of them.
func (r *batchRun) answer(request *request, replies Replies, v *members.View) {
	// The sequence is taken from the results, which a majority confirms. The index in a vote is only one node's claim.
	for i := range replies.Results {
		replies.Sequence = max(replies.Sequence, replies.Results[i].Sequence)
		if result := &replies.Results[i]; result.Code == dems.CommandFailed && !result.Replayed {
			r.proposer.metrics.Failed.Inc()
			r.proposer.bugs.Occur(r.proposer.logger, slog.LevelError, "a request has failed because of a bug in the nodes, and "+
				"changed nothing; requests like it may be held back, and other sales continue. See the nodes' logs",
				"op", request.commands[i].Op.String(), "index", result.Sequence)
		}
	}
	r.proposer.acknowledged.Raise(replies.Sequence) // before the client learns of it, so that its next read sees it
	replies.Asked = len(v.Voters)

	switch {
	case IsSkipped(&replies.Results[0]) && request.maybeApplied.Load():
		// "Skipped" would tell the caller that nothing has happened, but an earlier session may have applied it.
		request.answer(answer{err: request.notExecutedError()})
	case len(replies.Results) < len(request.commands):
		// After a split vote, only the first commands of a batch stream have a majority.
		request.answer(answer{replies, &dems.Error{Code: dems.NoMajority}})
	default:
		request.answer(answer{replies: replies})
	}
}

// IsSkipped reports whether result means that the nodes did not execute its command, which can therefore be proposed
// again. The nodes skip the rest of a batch once its results are too large, or after a command has triggered a bug.
// They also hold back commands that resemble one that has recently triggered a bug, and then skip the same user's later
// commands, to keep them in order.
func IsSkipped(result *dems.Result) bool { return result.Code == dems.Unavailable }

// answerAll answers every request that has no answer yet with an error.
func (r *batchRun) answerAll(code dems.Code) {
	for _, request := range r.batch.requests {
		request.answer(answer{err: &dems.Error{Code: code}})
	}
}

// requeue puts the requests of the batch back into the queue, because their session was lost or their batch was
// altered. maybeApplied says whether they may have been applied already.
//
// The requests will get a new batch number, so the nodes can recognise them only by an idempotency key. A write that
// may have been applied therefore fails with Indeterminate instead, unless request.isIdempotent allows the retry.
func (r *batchRun) requeue(maybeApplied bool) {
	var requests []*request
	for _, request := range r.batch.requests {
		if maybeApplied && request.mutates() {
			if !request.isIdempotent() {
				request.answer(answer{err: &dems.Error{Code: dems.Indeterminate}})
				continue
			}
			request.maybeApplied.Store(true)
		}

		request.state.CompareAndSwap(isProposed, isWaiting)
		if request.state.Load() == isWaiting { // its caller has not left
			requests = append(requests, request)
		}
	}
	r.proposer.queue.putBack(requests)
}

// judge passes ballots, the votes that arrived before the decision, to the judge.
func (r *batchRun) judge(ballots []quorum.Ballot) {
	for i := range ballots {
		r.proposer.judge.Ballot(r.batch, ballots[i])
	}
}

// reportNoMajority reports that at least one command of the batch has no majority.
func (r *batchRun) reportNoMajority(ballots []quorum.Ballot) {
	r.proposer.metrics.NoMajority.Inc()
	var answered strings.Builder
	for i := range ballots {
		fmt.Fprintf(&answered, "%s: results %.8s, state %.8s; ", ballots[i].Node, ballots[i].Results, ballots[i].State)
	}
	index := r.batch.decision.Load().Index
	r.proposer.disagreement.Occur(r.proposer.logger, slog.LevelError,
		"writes are failing with no_majority, because the nodes returned different results; see docs/reference/node-failures.md",
		"batch", r.batch.number, "index", index, "answered", answered.String())
	r.proposer.judge.Report(cluster.Report{
		Kind: cluster.NoMajorityReport, Indexes: []uint64{index}, Expected: "a majority with equal results and states",
		Answered: answered.String()[:min(answered.Len(), cluster.MaxEvidenceBytes)],
	})
}
