package node

import (
	"maps"

	"dems/cluster"
	"dems/fsm"
	"dems/node/internal/twin"
)

// ErrTwin is the error of Run when the node runs already, with another copy of its data folder.
// Another start does not help.
var ErrTwin = twin.ErrFound

func (n *Node) newTwinGuard() *twin.Guard {
	registered := make(map[cluster.NodeID]string)
	n.state.View(func(machine *fsm.Machine) {
		if machine.Index() > n.folder.Marker.Backup.Index { // else they are those of the backup's cluster
			for _, node := range machine.RegisteredNodes() {
				registered[cluster.NodeID(node.ID)] = node.Address
			}
		}
	})
	maps.Copy(registered, n.folder.Extent.Registered)

	return &twin.Guard{
		Node: n.state.Node(), Backup: n.folder.Marker.Backup, Flag: n.config.Peers[n.config.ID], Registered: registered,
		Topology: n.peers.Topology, Network: n.config.Endpoint, Logger: n.config.Logger, Voters: n.state.Voters,
	}
}

// awaitTwinGuard returns nil once the node may speak to its cluster. An empty or freshly restored folder
// is the copy of none: the rules of founding keep it out of a cluster that knows the node.
func (n *Node) awaitTwinGuard(guard *twin.Guard) error {
	if n.folder.Fresh() && n.state.Node().Number == 1 && !n.folder.Topology.HasID() {
		return nil
	}
	return guard.Await(n.phase.Work)
}

// watchTwin ends the node if its original answers after all.
func (n *Node) watchTwin(guard *twin.Guard) {
	if err := guard.Watch(n.phase.Work, func() bool { return n.raft.Member().Leader() != "" }); err != nil {
		n.phase.Fail(err)
	}
}
