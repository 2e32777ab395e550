package membership

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/node/internal/directory"
	"dems/node/storage"
	"dems/quorum"
)

// checkDouble returns an error if this node's cluster is a duplicate ("double") of the one that the node belongs to.
// known is the node's current topology. A duplicate arises as follows:
//
//   - A node bootstraps a cluster alone. Other nodes are added later, but its flags still list only itself.
//   - It loses its data directory, and restarts while the other nodes are down, so it bootstraps a new, empty cluster.
//   - The other nodes return, and dial it as a member of their cluster.
//
// If the node kept running, it would sell their seats again.
func (m *Monitor) checkDouble(ctx context.Context, known *cluster.Topology) error {
	// A cluster that was restored from a backup was created on purpose. Split covers that case.
	if len(known.Sites) != 1 || m.Folder.Marker.Backup != (cluster.BackupID{}) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, directory.ContactTimeout)
	defer cancel()

	addresses := m.Endpoint.CallingNodes()
	callers := slices.Sorted(maps.Keys(addresses))
	topologyOf := func(ctx context.Context, id cluster.NodeID) cluster.Topology {
		replica := m.Endpoint.Replica(addresses[id])
		defer replica.Close()

		// By default, a call carries the ID of this node's cluster, and a node of another cluster rejects it.
		replica.Expect(cluster.ID{})
		status, _ := replica.Status(ctx)
		return status.Topology
	}

	var theirs []cluster.Topology
	for _, topology := range ask.All(ctx, callers, topologyOf) {
		theirs = append(theirs, topology)
	}
	if !quorum.IsDouble(known, theirs) {
		return nil
	}

	return fmt.Errorf("data directory %s belongs to a new cluster of only this node, but the nodes %v treat it as a "+
		"member of theirs: if it has lost its directory, move the new one aside, list all members in --peers, and %w",
		m.Dir, callers, storage.ErrReplace)
}
