// Package node is one replica: a member of the Raft cluster that applies the log to the state
// machine, votes on its results, answers reads, and keeps the history and the city logs.
//
// The package owns the assembly: Open makes the parts and gives each what it needs of the others, and
// Run starts and stops them in order. No part knows the Node. Raft itself is in package election, the
// data directory in storage, the city logs of level 1 in citylog, and replacements in repair. The other
// parts are in internal:
//
//   - gate checks the calls of other servers; ordering, reads, changes, handover and health answer them.
//   - state applies the log; votes and archive keep what follows from it.
//   - history stores the sealed segments for archive; render writes the city logs from them, and rendered
//     encodes how far it has got.
//   - bugs records panics and hangs; refusals agrees with the peers to refuse a command that causes one.
//   - membership bootstraps or joins the cluster; directory knows its nodes, and clock their time.
//   - twin and rollback guard against copies of data directories; offline restores and recovers them.
//   - decoding, faults, lifecycle, peers, resources, seal and slots serve the others.
//
// A node does not answer before it has caught up with what it knew before a restart, nor ever again
// after a write failed or an entry could not be applied. The package never decides what a command
// does (package fsm) and never speaks to clients: front ends come through package transport and
// compare what several nodes say.
//
// Open starts no goroutine. Once Run knows that the node is no twin, it starts those of the archive and
// the watches of socket, health and twin. It starts Raft and the rest when the node has joined its
// cluster. All have ended when Run returns.
package node
