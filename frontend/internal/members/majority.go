package members

import (
	"sync/atomic"

	"dems"
)

// Reply is the answer of a majority to a command. It converts to frontend.Reply, which describes the fields.
type Reply struct {
	Result   dems.Result
	Sequence uint64
	Agreeing int
	Asked    int
}

// Acknowledged is the highest log index of an answer that this front end has given. Later reads go no
// further back.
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
