// Package feed serves the change feed, exports and city logs.
//
// It owns a copy of the history, as far as a majority has confirmed it, and a cache of sealed segments. It never writes
// to the cluster, and never returns data that a majority has not confirmed. A consumer is a client that reads any of
// this data.
//
//   - Follower.Changes (changes.go) waits for the next refresh (follower.go), which asks the voters for the history
//     that follows the known part (history.go).
//   - A sealed segment is fetched from one node, and checked against the digest that a majority has confirmed
//     (segments.go). A filtered request skips segments that do not mention the customer or event that it asks for
//     (mentions.go).
//   - Follower.Export (export.go) also fetches the parts of an export from one node, and checks their digests.
//     The nodes have to export the same state (export_planner.go).
//   - A node whose data differs from the majority's is reported to the judge (wrong_reads.go).
//
// Follower.Run performs the refreshes. The requests to the nodes run in goroutines of a work.Group.
package feed
