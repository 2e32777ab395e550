// Package writes has commands ordered through the log, and answers them with the results of a majority.
//
// It owns the queue, the session, the batches, the choice of a relay and the suspicion of the leader. It never
// checks whether a command is allowed, never applies one, and keeps no strikes.
//
//   - Proposer.Do (outcomes.go) puts a command into the queue (queue.go) and waits for the answer.
//     Proposer.DoSome (stream.go) puts the next lines of a batch stream there as one request.
//   - session.run (session.go) takes all commands that wait as one batch. If the nodes are far (distance.go),
//     several batches are in flight (window.go).
//   - batchRun.run (batch_run.go) proposes the batch to the leader, or to a voter that relays it (target.go),
//     until it is decided. The table at event has its states.
//   - session.receive gets the nodes' votes, and Batch.tally (batch.go) counts them.
//     The results come with the leader's answer or, if that would be later, from a follower (earlyResultsNode).
//   - batchRun.answerWhole (batch_answer.go) answers each command with the results of the majority, and hands
//     each vote to the judge.
//
// Proposer.Run forms the batches. It starts a goroutine for the votes of each node, for each proposal and, if the
// nodes are far, for each batch.
package writes
