package election

import (
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// raftHandle gives access to Raft to the wrappers that have to exist before it. raft.NewRaft takes them as arguments,
// and starts goroutines that may call them before it returns. A raftHandle is safe for concurrent use.
type raftHandle struct {
	running atomic.Pointer[raft.Raft]

	mu sync.Mutex // serializes reload
}

// set is called once, when raft.NewRaft has returned.
func (h *raftHandle) set(running *raft.Raft) { h.running.Store(running) }

// get returns Raft, or nil before set.
func (h *raftHandle) get() *raft.Raft { return h.running.Load() }

// reload applies change to the settings of Raft, which must be running. Raft only replaces all settings together, so
// without the lock one caller could undo another's change.
func (h *raftHandle) reload(change func(*raft.ReloadableConfig)) error {
	h.mu.Lock()
	defer h.mu.Unlock()

	settings := h.get().ReloadableConfig()
	change(&settings)
	return h.get().ReloadConfig(settings)
}
