// Package frontend is the front end of DEMS. Clients talk to nothing else.
//
// It batches commands for the leader, compares the nodes' answers, and answers with what a majority
// has. It never applies a command, and never decides between answers without a majority. It keeps
// no state that matters, so clients can change to another front end at any time. It knows the nodes
// only through its cluster.Replica interface. Package frontend/rest serves a Core to clients.
//
// # Parts
//
// Core (core.go) assembles these packages of frontend/internal, and forwards each call to one of them.
// Each gets only what it needs of the others.
//
//   - members polls the nodes, and knows the voters and the leader. All others rely on it.
//   - writes has commands ordered through the log, in batches.
//   - reads asks the voters without the leader.
//   - judge counts and reports the answers that differ from the majority's.
//   - feed serves changes, exports and city logs.
//   - backups passes on a backup that a majority confirms.
//   - admin carries out the commands of operators.
//   - health has the status and the checks of readiness.
//
// Four small parts stand here. The guard (guard.go) checks a command against the cluster's level and the
// nodes' space before it is written. The sampler (votes.go) shows people what the nodes answer. Two watches
// follow the revocations (revocations.go) and a history that has gone back (rollback.go).
//
// # Goroutines
//
// Core.Run starts goroutines, and returns when they have ended: one that polls each node, one that
// forms batches and takes them to a majority, one that receives the votes of each node, one that
// follows the history, one for each watch, and one for each proposal, query or segment. A method that asks
// all nodes, such as Status, waits for its own.
package frontend
