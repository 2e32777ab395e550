// Package members tracks the nodes of the cluster, its voters and its leader.
//
// It owns the connections to the nodes, polls them for their status, and derives a View from the responses. It also has
// the helpers that the other components share for talking to the nodes: All, Queues and Acknowledged. It never submits
// a command or a query, and it accepts a set of voters only if a majority reports it.
//
// Between Tracker.Start and Tracker.Stop, one goroutine polls each node.
package members
