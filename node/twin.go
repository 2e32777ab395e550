package node

import (
	"maps"

	"dems/cluster"
	"dems/fsm"
	"dems/node/internal/twin"
)

// ErrTwin is returned by Run when the node has a twin: another process that is already running as the same node, with a
// copy of the same data directory. Restarting doesn't help.
var ErrTwin = twin.ErrFound

// newTwinGuard returns the guard that looks for a twin. Guard.Registered gets the address that each node registered
// last, according to the Raft snapshot and the log entries after it. Guard.Flag gets this node's address in --peers.
func (n *Node) newTwinGuard() *twin.Guard {
	registered := make(map[cluster.NodeID]string)
	n.state.View(func(machine *fsm.Machine) {
		// A state that was just restored from a backup still lists the nodes of the original cluster.
		if machine.Index() > n.folder.Marker.Backup.Index {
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

// awaitTwinGuard waits until guard allows the node to talk to its cluster, or returns an error if it finds a twin.
//
// A node skips the check if its data directory is new or freshly restored, it is the first incarnation, and it knows no
// cluster ID yet. Such a directory isn't a copy of a member's. If the cluster already knows a node with this ID, the
// rules for bootstrapping and joining keep the new one out.
func (n *Node) awaitTwinGuard(guard *twin.Guard) error {
	if n.folder.Fresh() && n.state.Node().Number == 1 && !n.folder.Topology.HasID() {
		return nil
	}
	return guard.Await(n.phase.Work)
}

// watchTwin stops the node if a twin turns up later, for example because it was down when this node started.
func (n *Node) watchTwin(guard *twin.Guard) {
	if err := guard.Watch(n.phase.Work, func() bool { return n.raft.Member().Leader() != "" }); err != nil {
		n.phase.Fail(err)
	}
}
