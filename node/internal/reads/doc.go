// Package reads serves the requests to a node that change nothing: queries, votes and results, past state digests, and
// the history for the change feed.
//
// It decides when front ends may see the node's state: the node must be running, have caught up, and be a voter. It
// never changes the state, and never contacts another server. Long reads run in a goroutine of state.State.WorkLong,
// and the package starts no others.
package reads
