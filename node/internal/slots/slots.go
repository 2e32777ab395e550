// Package slots bounds how many calls of a kind a node serves at once. It owns the count. It never lets a call wait
// for a slot, and starts no goroutine.
package slots

import "dems/cluster"

// Slots has one token for each call that is being served.
type Slots chan struct{}

// New returns a number of free slots.
func New(number int) Slots { return make(Slots, number) }

// Take takes a slot until the returned function is called. It returns an error if there is none.
func (s Slots) Take() (release func(), err error) {
	select {
	case s <- struct{}{}:
		return func() { <-s }, nil
	default:
		return nil, cluster.ErrBusy
	}
}
