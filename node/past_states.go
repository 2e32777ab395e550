package node

import (
	"sync"

	"dems/cluster"
)

// maxPastStates is how many state digests a node keeps: seconds at full load, hours at little. It
// bounds how late a peer may ask. Each takes 24 bytes.
const maxPastStates = 65536

// pastStates remembers the digests of the states that this node has been in.
type pastStates struct {
	mu     sync.Mutex
	states []stateDigest // index % their number holds the state at that index
}

// stateDigest is the digest of the state after the entry with an index.
type stateDigest struct {
	index  uint64
	digest cluster.Digest
}

func newPastStates(size int) *pastStates { return &pastStates{states: make([]stateDigest, size)} }

func (h *pastStates) slotLocked(index uint64) *stateDigest {
	return &h.states[index%uint64(len(h.states))]
}

// add notes the state after an entry. A second state with the same index replaces the first: memory
// had changed by itself.
func (h *pastStates) add(index uint64, digest cluster.Digest) {
	h.mu.Lock()
	defer h.mu.Unlock()
	*h.slotLocked(index) = stateDigest{index, digest}
}

// restored notes the state of a snapshot that was installed. It forgets all states before.
func (h *pastStates) restored(index uint64, digest cluster.Digest) {
	h.mu.Lock()
	defer h.mu.Unlock()
	clear(h.states)
	*h.slotLocked(index) = stateDigest{index, digest}
}

// at returns the digest of the state after the entry with an index, and whether the node remembers
// it. Entries that only Raft sees have none.
func (h *pastStates) at(index uint64) (cluster.Digest, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if held := h.slotLocked(index); index > 0 && held.index == index {
		return held.digest, true
	}
	return cluster.Digest{}, false
}
