// Package votes remembers what a node has computed for the entries that it applied: its recent votes with their
// results, and the digests of its past states.
//
// The package limits the memory that they use, and streams the votes to front ends and other nodes. It never creates a
// vote, never compares one with another node's, and starts no goroutine.
package votes
