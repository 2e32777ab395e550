// Package gate stands between a node and the servers that call it. It checks who may propose an entry, read a
// session or administer the cluster, passes a front end's proposal on to the leader, and applies the faults of drills.
//
// It owns those permissions. It never answers from the state or orders an entry itself, and the node's own calls do
// not pass it. It starts no goroutine.
package gate
