package fsm

import "dems/cluster"

// RegisteredNodes returns the last registration of each node, with the address of its own flags.
// Registry shows the addresses of the topology instead.
func (m *Machine) RegisteredNodes() []cluster.Registration {
	nodes := make([]cluster.Registration, len(m.registry.nodes))
	for i := range nodes {
		nodes[i] = m.registry.nodes[i].Registration
	}
	return nodes
}
