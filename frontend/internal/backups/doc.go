// Package backups streams a backup from one node to a client.
//
// It chooses that node, and has a majority confirm the node's state. It never inspects or stores the contents of a
// backup. Its goroutines have exited when a call returns.
package backups
