package simulation

import (
	"errors"
	"time"

	"dems/cluster"
)

// logCopy is the part of the log that a node's folder is known to hold.
type logCopy struct {
	last     uint64 // index
	diverged bool   // later entries are not the cluster's
}

// copiedLocked records that a node has applied an entry: the cluster's, or another one.
func (h *history) copiedLocked(id cluster.NodeID, index uint64, isSame bool) {
	held := h.copies[id]
	held.diverged = held.diverged || !isSame
	if !held.diverged {
		held.last = max(held.last, index)
	}
	h.copies[id] = held
}

// deletedLocked checks that another node has the acknowledged operations of one that empties itself.
func (h *history) deletedLocked(id cluster.NodeID) {
	needed := min(h.copies[id].last, h.highest)
	delete(h.copies, id)

	var kept uint64
	for _, other := range h.copies {
		kept = max(kept, other.last)
	}
	if kept < needed {
		h.problem = errors.Join(h.problem,
			h.errorf(time.Now(), "%s deletes the last copy of the acknowledged entries %d to %d", id, kept+1, needed))
	}
}

// lost records that a node's disk is lost. Its empty folder is that of a first incarnation again.
func (h *history) lost(id cluster.NodeID) {
	h.mu.Lock()
	defer h.mu.Unlock()

	delete(h.copies, id)
	delete(h.gone, cluster.Incarnation{Node: id, Number: 1})
}

// recovered checks a backup that was made from a node's folder. It may end with entries that no
// node has applied.
func (h *history) recovered(id cluster.NodeID, backup cluster.BackupID) {
	h.mu.Lock()
	defer h.mu.Unlock()

	if had := h.copies[id].last; backup.Index < had {
		h.problem = errors.Join(h.problem,
			h.errorf(time.Now(), "%s has applied %d, and its folder gives a backup of %d", id, had, backup.Index))
	}
	if known := h.entries[backup.Index]; known != nil {
		known.states[state{cluster.Incarnation{Node: id}, backup.Digest}] = true // incarnation 0 is never wrong
	}
}

// close ends the history when no folder is left, or most have returned from an earlier moment.
// The nodes go on as another cluster.
func (h *history) close() {
	h.mu.Lock()
	defer h.mu.Unlock()

	h.closed = true
}

func (h *history) isClosed() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.closed
}
