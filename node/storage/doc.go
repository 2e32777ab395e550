// Package storage is the part of a node's data folder that must never be lost: whose folder it is
// (node.json), the Raft log with terms and votes (raft.db), and the snapshots.
//
// Open checks all of it. If a file is missing, damaged, of another node, or does not fit the rest,
// Open returns an error that says what to do. A node never starts with less than it knew. While the
// node runs, every failed write is reported, and the node must stop. The exception is a folder that
// was deleted under the node: see Deletion. CheckStart repeats the cheap checks of Open.
//
// Empty turns the folder of a removed node into the folder of its next incarnation. It requires the
// proof that a majority of the cluster knows of the removal. The former data moves to replaced/,
// where it stays until DeleteReplaced. Nothing else deletes committed data. RolledBack names the
// former data that only an operator may delete.
//
// OpenStopped reads the folder of a stopped node, or replaced/, and changes nothing. Of a damaged
// folder it reads all before the damage, and describes the Loss.
//
// BeginRestore fills a folder from a backup. The first node that opens the folder owns it, and
// begins a log that follows on the restored state, as every node of the new cluster does.
//
// The package never interprets commands beyond decoding them, and starts no goroutine. It undoes
// what a crash has left half done, but never repairs damage.
package storage
