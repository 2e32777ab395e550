// Package rollback protects a node's committed entries from peers whose data directories were rolled back, for example
// to a disk snapshot. If those peers are a majority, they commit different entries at the same indexes. Raft would then
// overwrite the last copy of the writes that were acknowledged before the rollback. In this package, a node's "history"
// is its sequence of committed entries, and not the history of facts.
//
// Committed remembers the terms of the entries that the node knows to be committed, its lineage. Guard rejects Raft
// messages that contradict the lineage, and compares it with those of the peers. If a majority has a different history,
// the node leaves Raft and asks to be replaced. Its data then moves to replaced/, together with a Note that keeps the
// data from being deleted automatically.
//
// If the node's own Raft log was rolled back, Guard lets it vote in an election only for a candidate that has the lost
// entries.
//
// If no node has the lost entries, only the backups do. Proof compares the log with those of the node's server.
//
// The package deletes no data, and decides no replacement. Its caller runs Committed.Run, Guard.Run and Proof.Run.
package rollback
