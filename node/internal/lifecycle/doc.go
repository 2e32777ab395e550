// Package lifecycle says which phase a node is in: it catches up, works, stops, or has failed.
//
// It owns the reason of a failure, and what callers are told of it. It never starts or stops a part of the node:
// they watch the phase, and package node keeps their order. It starts no goroutine.
package lifecycle
