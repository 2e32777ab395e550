// Package membership makes a node part of its cluster, and checks that it stays in the right one.
//
//   - Joiner bootstraps ("founds") a new cluster or joins a running one, registers the node, and waits until it has
//     caught up.
//   - Founders delays the entries of front ends until all initial nodes ("founders") of a new cluster have registered,
//     and the cluster has at least the level cluster.Floor. It proposes every automatic raise, and Floor logs it.
//   - OlderPeers stops a node that would make the raise to the floor beside older versions.
//   - Countdown counts the seven days before a raise above the floor.
//   - Monitor finds the cluster again if its nodes changed while this node was down. It stops a node that was removed,
//     or that has the data directory of another cluster.
//   - Record keeps a list of the members outside the data directory, so that a node that has lost that directory does
//     not bootstrap a second cluster.
//   - Split detects a second cluster that sells the same seats.
//
// The package owns the first Raft configuration, and decides when a node is ready. It never adds or removes another
// node (package changes does) and never empties a data directory. Its rules come from package quorum. Long-running
// methods run in the caller's goroutines, and no goroutine of the package outlives a call.
package membership
