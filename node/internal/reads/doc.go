// Package reads answers what changes nothing: queries, votes and results, past digests, and the feed of changes.
//
// It owns the rule of when front ends may see a node's state: the node runs, has caught up, and has a vote. It never
// changes the state, never asks another server, and starts no goroutine.
package reads
