package fsm

import "dems/cluster"

// RegisteredAddresses returns the address that each node had in its own flags when it last started.
// Registry shows the addresses of the topology instead.
func (m *Machine) RegisteredAddresses() map[cluster.NodeID]string {
	addresses := make(map[cluster.NodeID]string, len(m.registry.nodes))
	for i := range m.registry.nodes {
		addresses[cluster.NodeID(m.registry.nodes[i].ID)] = m.registry.nodes[i].Address
	}
	return addresses
}
