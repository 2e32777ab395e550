// Package node is one replica: a member of the Raft cluster that applies the log to the state machine, votes on its
// results, serves reads, and stores the history and the city logs.
//
// This package only assembles the node. Open creates the components and passes each what it needs from the others, and
// Run starts and stops them in order. No component has access to the Node. Raft itself is in package election, the data
// directory in storage, the city logs of feature level 1 in citylog, and replacements in repair. The other components
// are in internal:
//
//   - gate checks the calls of other servers, and ordering, reads, changes, handover and health serve them.
//   - state applies the log. votes keeps the resulting votes, and archive the history and the city logs.
//   - history stores the sealed segments for archive. render generates the city logs from them, and rendered
//     records its progress.
//   - bugs records panics and hangs. refusals agrees with the peers to skip a command that causes one.
//   - membership bootstraps or joins the cluster. directory tracks its nodes, and clock compares their clocks.
//   - twin detects a second process that runs with a copy of the data directory, and rollback detects
//     directories that were rolled back. offline converts between backups and data directories.
//   - decoding, faults, lifecycle, peers, resources, seal and slots are helpers for the others.
//
// After a restart, a node serves no reads until it has caught up with the state that it had before. It stops serving
// permanently if a disk write fails or an entry cannot be applied. The package never decides what a command does
// (package fsm does), and never talks to clients. Only front ends do, which call the nodes through package transport
// and compare their results.
//
// Open starts no goroutine. Run first makes sure that the same node isn't already running elsewhere. It then starts the
// goroutines of the archive, and those that watch the socket, the node's health and the appearance of a twin. It starts
// Raft and the remaining goroutines once the node has joined its cluster. All of them have exited when Run returns,
// unless one hangs; see ErrBug.
package node
