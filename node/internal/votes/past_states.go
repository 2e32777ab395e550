package votes

import (
	"sync"

	"dems/cluster"
)

// MaxPastStates is how many state digests a node keeps: seconds at full load, hours at little. It
// bounds how late a peer may ask. Each takes 24 bytes.
const MaxPastStates = 65536

// PastStates remembers the digests of the states that this node has been in.
type PastStates struct {
	mu     sync.Mutex
	states []stateDigest // index % their number holds the state at that index
}

// stateDigest is the digest of the state after the entry with an index.
type stateDigest struct {
	index  uint64
	digest cluster.Digest
}

// NewPastStates returns room for a number of digests.
func NewPastStates(size int) *PastStates { return &PastStates{states: make([]stateDigest, size)} }

func (h *PastStates) slotLocked(index uint64) *stateDigest {
	return &h.states[index%uint64(len(h.states))]
}

// Add notes the state after an entry. A second state with the same index replaces the first: memory
// had changed by itself.
func (h *PastStates) Add(index uint64, digest cluster.Digest) {
	h.mu.Lock()
	defer h.mu.Unlock()
	*h.slotLocked(index) = stateDigest{index, digest}
}

// Restored notes the state of a snapshot that was installed. It forgets all states before.
func (h *PastStates) Restored(index uint64, digest cluster.Digest) {
	h.mu.Lock()
	defer h.mu.Unlock()
	clear(h.states)
	*h.slotLocked(index) = stateDigest{index, digest}
}

// At returns the digest of the state after the entry with an index, and whether the node remembers
// it. Entries that only Raft sees have none.
func (h *PastStates) At(index uint64) (cluster.Digest, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if held := h.slotLocked(index); index > 0 && held.index == index {
		return held.digest, true
	}
	return cluster.Digest{}, false
}
