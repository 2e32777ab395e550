package votes

import (
	"sync"

	"dems/cluster"
)

// MaxPastStates is how many state digests a node keeps, which limits how far back a peer can ask. They cover seconds at
// full load, and hours at low load. Each takes 24 bytes.
const MaxPastStates = 65536

// PastStates remembers the digests of the states that this node has been in.
type PastStates struct {
	mu     sync.Mutex
	states []stateDigest // a ring buffer: the state at index is in states[index%len(states)]
}

// stateDigest is the digest of the state after the entry at index.
type stateDigest struct {
	index  uint64
	digest cluster.Digest
}

// NewPastStates returns an empty PastStates with room for size digests.
func NewPastStates(size int) *PastStates { return &PastStates{states: make([]stateDigest, size)} }

func (h *PastStates) slotLocked(index uint64) *stateDigest {
	return &h.states[index%uint64(len(h.states))]
}

// Add records digest as that of the state after the entry at index. It replaces an earlier digest for the same index.
func (h *PastStates) Add(index uint64, digest cluster.Digest) {
	h.mu.Lock()
	defer h.mu.Unlock()
	*h.slotLocked(index) = stateDigest{index, digest}
}

// Restored records the index and digest of a snapshot that has replaced the state, and forgets all other digests.
func (h *PastStates) Restored(index uint64, digest cluster.Digest) {
	h.mu.Lock()
	defer h.mu.Unlock()
	clear(h.states)
	*h.slotLocked(index) = stateDigest{index, digest}
}

// At returns the digest of the state after the entry at index, and reports whether it is known. Entries that Raft does
// not pass to the state machine, such as barriers, have no digest.
func (h *PastStates) At(index uint64) (cluster.Digest, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if held := h.slotLocked(index); index > 0 && held.index == index {
		return held.digest, true
	}
	return cluster.Digest{}, false
}
