// Package lifecycle tracks whether a node is catching up, working, stopping or has failed.
//
// It owns the reason for a failure, and the error that callers get because of it. It never starts or stops a component:
// the components watch the Phase, and package node determines the order of shutdown. It starts no goroutine.
package lifecycle
