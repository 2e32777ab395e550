// Package admin carries out the requests of operators: changing the cluster, transferring leadership, replacing a node,
// revoking credentials, and injecting faults for drills.
//
// It finds the leader for each request, and decides whether a failed request may be retried. It never checks a token,
// and keeps no state. Its goroutines have exited when a call returns.
package admin
