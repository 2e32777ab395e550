package node

import (
	"maps"

	"dems/cluster"
	"dems/fsm"
	"dems/node/internal/twin"
	"dems/quorum"
)

// ErrTwin is the error of Run when the node runs already, with another copy of its data folder.
// Another start does not help.
var ErrTwin = twin.ErrFound

func (r *replica) newTwinGuard() *twin.Guard {
	registered := make(map[cluster.NodeID]string)
	r.state.view(func(machine *fsm.Machine) {
		if machine.Index() > r.folder.Marker.Backup.Index { // else they are those of the backup's cluster
			registered = machine.RegisteredAddresses()
		}
	})
	maps.Copy(registered, r.folder.Extent.Registered)

	return &twin.Guard{
		Node: r.state.node, Backup: r.folder.Marker.Backup, Flag: r.config.Peers[r.config.ID], Registered: registered,
		Topology: r.peers.Topology, Network: r.config.Endpoint, Logger: r.config.Logger,
		Voters: func() quorum.Voters { return quorum.VotersOf(r.state.configuration().Members) },
	}
}

// awaitTwinGuard returns nil once the node may speak to its cluster. An empty or freshly restored folder
// is the copy of none: the rules of founding keep it out of a cluster that knows the node.
func (r *replica) awaitTwinGuard(guard *twin.Guard) error {
	if r.folder.Fresh() && r.state.node.Number == 1 && !r.folder.Topology.HasID() {
		return nil
	}
	return guard.Await(r.work)
}

// watchTwin ends the node if its original answers after all.
func (r *replica) watchTwin(guard *twin.Guard) {
	if err := guard.Watch(r.work, func() bool { return r.raft().Leader() != "" }); err != nil {
		r.fail(err)
	}
}
