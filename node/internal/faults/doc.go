// Package faults makes a node misbehave in a drill: it is slow, mute or wrong, or its network is.
//
// It owns the faults that last. It never stores one, does nothing in a node that was not started for drills, and
// starts no goroutine.
package faults
