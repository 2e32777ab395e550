// Package slots limits how many calls of one kind a node serves concurrently. A call that finds no free slot fails
// instead of waiting. The package starts no goroutine.
package slots

import "dems/cluster"

// Slots is a semaphore. The channel holds one element for each call that is being served.
type Slots chan struct{}

// New returns Slots that admit up to number concurrent calls.
func New(number int) Slots { return make(Slots, number) }

// Take occupies a slot until release is called. It returns cluster.ErrBusy if no slot is free.
func (s Slots) Take() (release func(), err error) {
	select {
	case s <- struct{}{}:
		return func() { <-s }, nil
	default:
		return nil, cluster.ErrBusy
	}
}
