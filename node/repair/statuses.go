package repair

import (
	"maps"
	"slices"
	"sync"

	"dems/cluster"
)

// silentAfter is how many answers in a row a peer misses until it counts as silent.
const silentAfter = 3

// heard is what the peers have answered to the regular questions for their status.
type heard struct {
	mu       sync.Mutex
	statuses map[cluster.NodeID]cluster.NodeStatus // the last of each peer
	missed   map[cluster.NodeID]int                // answers in a row
}

// hear notes the answers to one question to all peers.
func (m *Manager) hear(statuses map[cluster.NodeID]cluster.NodeStatus) {
	m.heard.mu.Lock()
	defer m.heard.mu.Unlock()

	ids := m.peers().IDs()
	for id := range m.heard.missed {
		if !slices.Contains(ids, id) {
			delete(m.heard.missed, id)
			delete(m.heard.statuses, id)
		}
	}
	for _, id := range ids {
		m.heard.missed[id]++
	}
	for id, status := range statuses {
		m.heard.statuses[id], m.heard.missed[id] = status, 0
	}
}

// Heard returns the last status of each peer that has ever answered, and the peers that have not
// answered for some seconds. It asks nobody.
func (m *Manager) Heard() (statuses map[cluster.NodeID]cluster.NodeStatus, silent []cluster.NodeID) {
	m.heard.mu.Lock()
	defer m.heard.mu.Unlock()

	for id, missed := range m.heard.missed {
		if missed >= silentAfter {
			silent = append(silent, id)
		}
	}
	slices.Sort(silent)
	return maps.Clone(m.heard.statuses), silent
}
