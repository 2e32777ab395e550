// Package votes remembers what a node has said about the entries that it applied: its recent votes with their
// results, and the digests of its past states.
//
// It owns their bounds, and the streams of votes. It never makes a vote, never compares one with another node's, and
// starts no goroutine.
package votes
