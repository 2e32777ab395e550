// Package backups streams a backup, or the Raft log that continues it, from one node to a client.
//
// It chooses that node, and has a majority confirm the node's state or entries. It never inspects or stores
// them. Its goroutines have exited when a call returns.
package backups
