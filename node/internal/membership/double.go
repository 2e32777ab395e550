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

// checkDouble returns an error if this node has founded an empty cluster alone, while the nodes that
// were added to its former one were down. It would sell their seats again.
func (c *Contact) checkDouble(ctx context.Context, known *cluster.Topology) error {
	if len(known.Sites) != 1 || c.Folder.Marker.Backup != (cluster.BackupID{}) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, directory.ContactTimeout)
	defer cancel()

	addresses := c.Endpoint.CallingNodes()
	callers := slices.Sorted(maps.Keys(addresses))
	topologyOf := func(ctx context.Context, id cluster.NodeID) cluster.Topology {
		replica := c.Endpoint.Replica(addresses[id])
		defer replica.Close()

		replica.Expect(cluster.ID{}) // a call that names this node's cluster would be refused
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
		c.Dir, callers, storage.ErrReplace)
}
