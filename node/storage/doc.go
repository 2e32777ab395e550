// Package storage manages the files in a node's data directory that must never be lost: node.json, which says which
// node owns the directory; raft.db, which holds the Raft log, term and vote; and the Raft snapshots. Names in this
// package call a directory a folder, and node.json the marker. A directory is "marked" if it has that file.
//
// Open checks all these files. If one is missing or damaged, belongs to another node, or is inconsistent with the rest,
// Open returns an error that says what to do. A node thus never silently forgets what it has stored. While the node
// runs, every failed write is reported, and the node must then stop. The exception is a directory that was deleted
// while the node was running; see Deletion. CheckStart repeats the cheap checks of Open.
//
// Empty prepares the directory of a removed node for its next incarnation. It requires proof that a majority of the
// cluster knows of the removal. The previous data moves to replaced/, where it stays until DeleteReplaced. RolledBack
// lists previous data that only an operator may delete.
//
// RewriteLog removes the entries that both snapshots cover from raft.db, including its free pages.
//
// OpenStopped reads the directory of a stopped node, or its replaced/, without changing anything. If the directory is
// damaged, it reads everything before the damage, and describes the rest as a Loss.
//
// BeginRestore fills a directory from a backup. The first node that opens the directory becomes its owner. Like every
// node of the new cluster, it then starts a Raft log that continues from the restored state.
//
// The package never interprets commands beyond decoding them, and starts no goroutine. It cleans up what a crash has
// left half done, but never repairs damage.
package storage
