package members

import (
	"sync/atomic"

	"dems"
)

// Reply is the result that a majority of the nodes returned for a command.
type Reply struct {
	Result   dems.Result
	Sequence uint64 // log index of the command; for a read, an index at which Result was current
	Agreeing int    // nodes that returned this result
	Asked    int    // nodes that were asked
}

// Acknowledged is the highest log index of any result that this front end has returned. Nodes must have applied it
// before they answer a read, so that a later read through this front end never sees an older state.
type Acknowledged struct{ atomic.Uint64 }

// Raise sets the index to at least value.
func (a *Acknowledged) Raise(value uint64) {
	for {
		old := a.Load()
		if value <= old || a.CompareAndSwap(old, value) {
			return
		}
	}
}
