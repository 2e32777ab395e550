// Package offline works on the data folder of a node that does not run: it fills an empty folder from a backup, and
// writes a backup from a folder.
//
// It owns the reading of stored history without a node. It never speaks to another server, never changes a folder
// that it recovers, and starts no goroutine.
package offline
