// Package frontend is the core of the DEMS front end, the only service that clients talk to.
//
// It proposes batches of commands to the leader, compares the nodes' results, and returns the result of a majority. It
// never executes a command itself, and never chooses between results without a majority. It stores no data, so clients
// can switch to another front end at any time. It talks to the nodes only through the NodeClient interface.
// Package frontend/rest serves a Core over HTTP.
//
// # Components
//
// Core (core.go) assembles these packages of frontend/internal, and each of its calls (calls.go) goes to one of them.
//
//   - members polls the nodes, and tracks the voters and the leader. All other components rely on it. Its
//     LevelGate holds back the requests that the cluster's feature level does not allow.
//   - writes proposes commands in batches, and counts the votes on them.
//   - reads sends queries to all voters, without using the log.
//   - judge counts and reports the results that differ from the majority's.
//   - feed serves the change feed, exports and city logs.
//   - backups passes on a backup that a majority confirms.
//   - admin carries out the requests of operators.
//   - health computes the cluster status and the readiness checks.
//
// Four small components are in this package. The guard (guard.go) checks a write against the nodes' free space.
// The sampler (votes.go) provides a live view of the nodes' results. Two watches follow the
// revocations (revocations.go), and detect that the cluster was rolled back (rollback.go).
//
// Package frontend/internal/outbox, which sends email to guests, is not a component. It uses a Core, and frontend/rest
// runs it.
//
// # Goroutines
//
// Core.Run starts these goroutines, and waits for them before it returns: one that polls each node, one that forms and
// proposes batches, one that receives the votes of each node, one that follows the history, one that exchanges
// bulletins with other front ends, one for the level gate, one for each watch, and one for each proposal, query or
// segment fetch. A method that asks all nodes, such as Status, waits for the goroutines that it starts.
package frontend
