// Package state holds the replicated state of a node. State is the side that other parts read. Applier is the side
// that Raft calls: it applies entries, votes on their results, takes and installs snapshots, and audits the memory.
//
// The package owns the state machine and its lock, the applied index, and the pictures and exports of the events.
// It never decides what a command does (package fsm), never proposes an entry, and writes no history itself. The
// caller runs AuditAgain, CheckAgain and VoteAgain; other goroutines have ended when a call returns, unless they hang.
package state
