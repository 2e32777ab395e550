// Package directory keeps track of the other nodes of a cluster: their IDs, their addresses, and a client for each. It
// has nothing to do with the data directory.
//
// It owns the clients and the stored topology, and passes the cluster's ID and addresses on to the transport endpoint.
// It never decides who is a member: it only adopts topologies that this node has applied or that other nodes confirm.
// No goroutine of the package outlives a call.
package directory
