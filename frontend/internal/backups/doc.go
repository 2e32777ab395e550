// Package backups passes the backup of one node on to a client.
//
// It owns the choice of that node, and the confirmation of its state by a majority. It never reads or keeps the
// contents of a backup. Its goroutines have ended when a call returns.
package backups
