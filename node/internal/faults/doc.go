// Package faults makes a node misbehave in a drill. The node can be slow or mute, return wrong results, have a wrong
// state, hit a simulated bug, or have an impaired network.
//
// The package owns the active faults. It never stores them, does nothing unless the node was started with
// --enable-faults, and starts no goroutine.
package faults
