package directory

import (
	"maps"
	"slices"

	"dems/cluster"
)

// Flags holds the node's own ID and the list of nodes from --peers.
type Flags struct {
	Self cluster.NodeID
	// Peers maps IDs to addresses, and includes Self. For a new cluster, it lists the initial nodes. For a node that
	// joins a running cluster, it lists the nodes to contact first.
	Peers map[cluster.NodeID]string
}

// Founders returns the sorted IDs in Peers. They are the initial nodes ("founders") if this node bootstraps a cluster.
func (f Flags) Founders() []cluster.NodeID { return slices.Sorted(maps.Keys(f.Peers)) }

// Others is like Founders, but omits Self.
func (f Flags) Others() []cluster.NodeID {
	return slices.DeleteFunc(f.Founders(), func(id cluster.NodeID) bool { return id == f.Self })
}
