// Package feed serves what the nodes keep of the past: changes, exports and city logs.
//
// It owns the history as far as a majority has confirmed it, and the cache of sealed segments. It never writes
// to the cluster, and never returns data that a majority has not confirmed.
//
//   - Follower.Changes (changes.go) waits for the next refresh (follower.go), which asks the voters what
//     follows the history that is known (history.go).
//   - Sealed segments come from one node, and are checked by their confirmed digests (segments.go). A filter
//     passes over those that do not mention what it asks for (mentions.go).
//   - Follower.Export (export.go) does the same with the parts of an export.
//
// Follower.Run follows the history. A goroutine of a work.Group fetches each segment, and an export waits for
// its own.
package feed
