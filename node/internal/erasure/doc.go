// Package erasure removes erased names and addresses from the files of a running node, within 14 days. It calls that work
// a sweep: two Raft snapshots take the place of the older ones, and raft.db is rewritten without the entries that they
// cover. A node that has seen no erasure never sweeps.
//
// Each node decides alone, and a sweep changes neither the state nor any entry that stays. A failed sweep is reported and
// repeated, and doesn't stop the node. The package never deletes data that may be the only copy of sales, but reports it.
//
// It starts no goroutine. The node runs Sweeper.Run.
package erasure
