package fsm

import (
	"errors"

	"dems/cluster"
	"dems/internal/feature"
)

// errOtherBackup means that a log begins with another backup than this state.
var errOtherBackup = errors.New("restored from another backup")

// startFromBackup begins a new cluster with the restored state. It removes what belonged to the
// nodes and front ends of the old one: members, their status, verdicts, registrations and sessions.
// Events with their seats, idempotency keys, the history, incidents and the level stay. The ID does
// not, and new tickets get another key.
func (m *Machine) startFromBackup() {
	c := &m.cluster
	m.replaceMembers(nil)
	m.common.removeSum(sumOf(c.statuses, (*status).hash))
	c.statuses = nil
	m.common.removeSum(m.registry.recompute())
	m.registry = registry{version: m.index}
	if feature.Has(m.Level(), feature.Topology) {
		m.setTopology(cluster.Topology{Level: m.Level()})
	}
	if feature.Has(m.Level(), feature.Orders) {
		m.awaitCodeKey(m.lastBooking + 1)
	}
	for len(m.sessions.open) > 0 {
		m.forgetSession("")
	}
}
