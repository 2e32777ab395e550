package fsm

import "dems/cluster"

// RegisteredNodes returns the last registration of each node, with the address that the node took from its command-line
// flags. Registry shows the addresses in the topology instead.
func (m *Machine) RegisteredNodes() []cluster.Registration {
	nodes := make([]cluster.Registration, len(m.registry.nodes))
	for i := range nodes {
		nodes[i] = m.registry.nodes[i].Registration
	}
	return nodes
}
