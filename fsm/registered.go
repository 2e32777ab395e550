package fsm

import (
	"slices"

	"dems/cluster"
)

// RegisteredNodes returns the last registration of each node, with the address of its own flags.
// Registry shows the addresses of the topology instead.
func (m *Machine) RegisteredNodes() []cluster.Registration { return slices.Clone(m.registry.nodes) }
