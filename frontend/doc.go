// Package frontend is the front end of DEMS. Clients talk to nothing else.
//
// It batches commands for the leader, compares the nodes' answers, and answers with what a majority
// has. It never applies a command, and never decides between answers without a majority. It keeps
// no state that matters, so clients can change to another front end at any time. It knows the nodes
// only through its cluster.Replica interface. Package frontend/rest serves a Core to clients.
//
// # The path of a write
//
//   - Core.Do (core.go) calls proposer.submit (proposer.go), which puts the command into the queue
//     (queue.go) and waits for the answer.
//   - session.run (session.go) takes all commands that wait as one batch.
//   - batchRun.run (batch_run.go) proposes the batch to the leader, or to a voter that relays it
//     (target.go), until it is decided. The table at event has its states.
//   - session.receive gets the nodes' votes, and batch.tally (batch.go) counts them.
//   - batchRun.answerWhole (batch_answer.go) answers each command with the results of the majority.
//   - judge.ballot (judge.go) compares each node's vote with the decision. reporter.add
//     (reports.go) reports nodes that were wrong.
//
// Core.DoSome (stream.go) puts the next lines of a batch stream into the queue as one request.
//
// # The path of a read
//
//   - Core.Read calls reader.read (reader.go), which asks every voter through its queue
//     (node_queue.go).
//   - reading.tally (reading.go) looks for a majority with the same answer for the same version.
//
// # The path of a change
//
//   - Core.Changes (feed_changes.go) waits for the follower (feed_follower.go), which asks the voters
//     what follows the history that it knows (feed_history.go).
//   - Sealed segments come from one node, and are checked by their confirmed digests (feed_segments.go).
//   - Core.Export (feed_export.go) does the same with the parts of an export.
//
// All rely on members (members.go), which polls the nodes and knows the voters and the leader.
//
// # Goroutines
//
// Core.Run starts goroutines, and returns when they have ended: one that polls each node, one that
// forms batches and takes them to a majority, one that receives the votes of each node, one that
// follows the history, and one for each proposal, query or segment. A method that asks all nodes,
// such as Status, waits for its own.
package frontend
