package repair

import (
	"maps"
	"slices"
	"sync"

	"dems/cluster"
)

// silentAfter is how many status requests in a row a peer must miss to count as silent.
const silentAfter = 3

// lastStatuses holds the results of watchHealth's regular status requests.
type lastStatuses struct {
	mu       sync.Mutex
	statuses map[cluster.NodeID]cluster.NodeStatus // the last status that each peer returned
	missed   map[cluster.NodeID]int                // how many requests in a row each peer has missed
}

// recordStatuses records the responses to one round of status requests, and forgets nodes that are no longer peers.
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

// Heard returns the last status of each peer that has ever responded, and the peers that have missed the last
// silentAfter requests. It uses stored results, and makes no calls.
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
