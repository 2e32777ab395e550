// Package directory knows the other nodes of a cluster: who they are, where they are dialled, and a client of each.
//
// It owns the clients and the stored topology, and keeps the endpoint informed of both. It never decides who is a
// member: it follows what was applied or proven. Its goroutines have ended when a call returns.
package directory
