// Package gate handles every call that a node receives from another server, before passing it on to the node's
// components. It checks who may propose an entry, read a session's results or administer the cluster. It relays a front
// end's proposals to the leader, applies the faults of drills, and passes bulletins between front ends.
//
// It owns those permissions and the bulletins. It never serves a read from the state or appends an entry itself, and
// the node's calls to itself bypass it. It starts no goroutine.
package gate
