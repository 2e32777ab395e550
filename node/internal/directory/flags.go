package directory

import (
	"maps"
	"slices"

	"dems/cluster"
)

// Flags are the nodes that a node was started with.
type Flags struct {
	Self  cluster.NodeID
	Peers map[cluster.NodeID]string // founders or first contacts, and this node, each with its address
}

// Founders returns the sorted IDs of all configured nodes.
func (f Flags) Founders() []cluster.NodeID { return slices.Sorted(maps.Keys(f.Peers)) }

// Others returns them without this node.
func (f Flags) Others() []cluster.NodeID {
	return slices.DeleteFunc(f.Founders(), func(id cluster.NodeID) bool { return id == f.Self })
}
