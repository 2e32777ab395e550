// Package node is one replica: a member of the Raft cluster that applies the log to the state
// machine, votes on its results, answers reads, and keeps the history and the city logs.
//
// Node assembles the parts and runs them. They are server, which answers other servers; served,
// which checks what they may do; joiner, which makes the node part of the cluster; stateMachine,
// which Raft calls; and managed, which the replica manager calls. Raft itself is in package
// election, the data folder in storage, the history in internal/history and citylog, the city logs of
// level 2 in internal/render, and replacements in repair.
//
// The package decides when a node may answer. A node does not answer before it has caught up with
// what it knew before a restart, nor ever again after a write failed or an entry could not be
// applied. The package never decides what a command does (package fsm) and never speaks to clients:
// front ends come through package transport and compare what several nodes say.
//
// Open starts no goroutine. Run starts three that write the history and the city logs, one each for
// registration, audits, repeated votes, catching up, health, founding, contact with the peers, former
// data and the socket, and those of packages election and repair. All have ended when Run returns.
package node
