// Package state holds the replicated state of a node. The other parts of the node read it through State. Raft changes
// it through Applier, which applies entries, votes on their results, takes and installs snapshots, and audits the state
// in memory.
//
// The package owns the state machine and its lock, the applied index, and the pictures and exports of the events. It
// never decides what a command does (package fsm does), never proposes an entry, and writes no history itself.
//
// The caller runs two background loops: Applier.AuditAgain and VoteAgain. Any goroutine that the package
// starts itself has exited when the call that started it returns, unless its work hangs.
package state
