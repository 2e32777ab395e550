package repair

import (
	"maps"
	"slices"
	"sync"

	"dems/cluster"
)

// silentAfter is how many answers in a row a peer misses until it counts as silent.
const silentAfter = 3

// lastStatuses is what the peers have answered to the regular questions for their status.
type lastStatuses struct {
	mu       sync.Mutex
	statuses map[cluster.NodeID]cluster.NodeStatus // the last of each peer
	missed   map[cluster.NodeID]int                // answers in a row
}

// recordStatuses records the answers to one question to all peers.
func (m *Manager) recordStatuses(statuses map[cluster.NodeID]cluster.NodeStatus) {
	m.lastStatuses.mu.Lock()
	defer m.lastStatuses.mu.Unlock()

	ids := m.peers().IDs()
	for id := range m.lastStatuses.missed {
		if !slices.Contains(ids, id) {
			delete(m.lastStatuses.missed, id)
			delete(m.lastStatuses.statuses, id)
		}
	}
	for _, id := range ids {
		m.lastStatuses.missed[id]++
	}
	for id, status := range statuses {
		m.lastStatuses.statuses[id] = status
		m.lastStatuses.missed[id] = 0
	}
}

// Heard returns the last status of each peer that has ever answered, and the peers that have not
// answered for some seconds. It asks nobody.
func (m *Manager) Heard() (statuses map[cluster.NodeID]cluster.NodeStatus, silent []cluster.NodeID) {
	m.lastStatuses.mu.Lock()
	defer m.lastStatuses.mu.Unlock()

	for id, missed := range m.lastStatuses.missed {
		if missed >= silentAfter {
			silent = append(silent, id)
		}
	}
	slices.Sort(silent)
	return maps.Clone(m.lastStatuses.statuses), silent
}
