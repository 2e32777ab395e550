// Package membership makes a node part of its cluster and keeps it there. Joiner founds or enters the cluster,
// registers the node and waits until it has caught up. Founders holds entries back until a new cluster is complete.
// Contact finds a cluster that has changed meanwhile, and ends a node that does not belong to it. Record keeps a
// node that has lost its folder from founding a second cluster. Split notices a second cluster that sells.
//
// The package owns the first configuration and the moment at which a node is ready. It never adds or removes
// another node (package changes), never empties a data folder, and takes its rules from package quorum. The caller
// runs the methods that last; other goroutines have ended when a call returns.
package membership
