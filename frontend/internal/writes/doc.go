// Package writes sends commands through the Raft log, and answers them with the results of a majority.
//
// It owns the queue of requests, the session and its batches. It also chooses the node to which a batch is proposed,
// and tells the other nodes if the leader does not respond. It never checks whether a command is allowed, never
// executes one, and keeps no strikes.
//
//   - Proposer.Do (outcomes.go) adds a command to the queue (queue.go), and waits for the answer. Proposer.DoSome
//     (stream.go) adds the next commands of a batch stream as one request.
//   - session.run (session.go) forms a batch from the waiting requests. If the nodes are far away (distance.go),
//     several batches are in flight (window.go).
//   - batchRun.run (batch_run.go) proposes the batch to the leader, or to a voter that relays it (target.go), until a
//     majority has decided it. The types runState and event list its states and transitions.
//   - A slow batch also goes to the followers, which time the leader (escalation.go). If only their relays work, all
//     batches take that route (bypass.go).
//   - session.receive gets the nodes' votes, which are digests, and Batch.tally (batch.go) counts them. The results
//     themselves come with the leader's reply, or from a follower if that is faster (earlyResultsNode).
//   - batchRun.answerWhole (batch_answer.go) answers each request with the majority's results, and passes the votes to
//     the judge.
//
// Proposer.Run forms the batches. It starts a goroutine for the votes of each node, for each proposal and escalation
// and, if the nodes are far away, for each batch.
package writes
