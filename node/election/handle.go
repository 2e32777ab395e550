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

	mu sync.Mutex // serializes changes of the settings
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

// recheckTimers makes a follower check now whether its heartbeat timeout has expired, and makes a candidate restart its
// timer if the election timeout has changed. Raft, which must be running, does so only when its heartbeat timeout
// falls. So that timeout is raised by a nanosecond, and lowered again.
func (h *raftHandle) recheckTimers() {
	h.mu.Lock()
	defer h.mu.Unlock()

	settings := h.get().ReloadableConfig()
	raised := settings
	raised.HeartbeatTimeout++
	raised.ElectionTimeout = max(raised.ElectionTimeout, raised.HeartbeatTimeout)

	// Neither call fails, because the election timeout is never below the heartbeat timeout.
	_ = h.get().ReloadConfig(raised)
	_ = h.get().ReloadConfig(settings)
}
