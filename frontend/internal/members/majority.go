package members

import (
	"sync/atomic"

	"dems"
)

// Reply is the result that a majority returned for a command. It converts to frontend.Reply, which describes the
// fields.
type Reply struct {
	Result   dems.Result
	Sequence uint64
	Agreeing int
	Asked    int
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
