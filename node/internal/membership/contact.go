package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/wait"
	"dems/node/internal/directory"
	"dems/node/internal/lifecycle"
	"dems/node/storage"
	"dems/quorum"
	"dems/transport"
)

const (
	// contactInterval is how often a node without a leader looks for its cluster.
	contactInterval = 500 * time.Millisecond
	// farewellTime is how long the second to last node tells front ends that it was removed. They
	// poll every second, and would not believe the last node alone.
	farewellTime = 2 * time.Second
)

// RemovedError says that a node was removed, and what remains to do.
func RemovedError(id cluster.NodeID, dir string) error {
	return fmt.Errorf("%w: %s will never respond again, and data directory %s is kept; to use this machine again, add "+
		"it with a new ID and an empty directory", lifecycle.ErrRemoved, id, dir)
}

// Contact watches whether a running node is still where its cluster is.
type Contact struct {
	Flags  directory.Flags
	Dir    string
	Logger *slog.Logger

	Folder   *storage.Folder
	Endpoint *transport.Endpoint
	Raft     *lifecycle.Raft
	Peers    *directory.Directory
	State    interface{ Voters() quorum.Voters }
	Manager  interface {
		View(ctx context.Context) *quorum.View
		Successor(ctx context.Context) cluster.NodeID
	}

	HandOver func(ctx context.Context, to cluster.NodeID) error
	Fail     func(reason error) // ends the node for good
}

// Keep looks for the cluster while this node has no leader, until ctx ends. The nodes may
// have changed while it was away. It ends the node if it was removed, which Raft does not tell it.
func (c *Contact) Keep(ctx context.Context) {
	var unconfirmed condition.Set[cluster.NodeID]
	for wait.For(ctx, contactInterval) {
		known := c.Peers.Topology()
		if err := c.checkDouble(ctx, &known); err != nil {
			c.Fail(err)
			return
		}

		phase := known.Site(c.Flags.Self).Phase
		if c.Raft.Member().Leader() != "" && phase != cluster.Leaving && phase != cluster.Removed {
			continue
		}

		statuses, strangers := c.Peers.LookAround(ctx)
		if quorum.IsAstray(&known, strangers) {
			c.Fail(fmt.Errorf("the nodes %v belong to another cluster, but data directory %s belongs to cluster %s: "+
				"start this node with the correct directory, or start it with an empty one and %w",
				strangers, c.Dir, known.Cluster, storage.ErrReplace))
			return
		}

		for id, status := range statuses {
			address := status.Topology.Site(id).Address
			isUnknown := c.Peers.Peer(id) == nil && address != "" && status.Topology.Cluster == known.Cluster
			if isUnknown && status.Topology.Index > known.Index {
				unconfirmed.Of(id).Occur(c.Logger, slog.LevelWarn, "a node reports that it was added while this one was down, but no "+
					"other node confirms that; if it is true, add it to --peers", "peer", id, "udp", address)
			}
		}

		proof, isRemoved := quorum.ProveDeparture(c.Flags.Self, known, statuses)
		if !isRemoved {
			continue
		}

		var err error
		if proof.Cluster == known.Cluster { // without an ID, the node cannot be sure that it is meant
			err = c.Peers.Keep(proof)
		}
		if len(proof.Nodes(cluster.Joined)) == 1 {
			wait.For(ctx, farewellTime)
		}
		c.Fail(errors.Join(RemovedError(c.Flags.Self, c.Dir), err))
	}
}

// CheckBackup returns an error if a majority comes from another backup than this node. Raft does
// not connect to those nodes, but people should learn why the node does not take part. Nodes without a
// log prove nothing: this node may have the only copy.
func (c *Contact) CheckBackup(statuses map[cluster.NodeID]cluster.NodeStatus) error {
	nodesByBackup := make(map[cluster.BackupID][]cluster.NodeID)
	topology := c.Peers.Topology()
	electorate := quorum.Electorate(c.Flags.Self, c.Flags.Others(), &topology)
	for _, id := range electorate {
		if status, found := statuses[id]; found && !status.Fresh && status.Backup != c.Folder.Marker.Backup {
			nodesByBackup[status.Backup] = append(nodesByBackup[status.Backup], id)
		}
	}
	for theirs, nodes := range nodesByBackup {
		if len(nodes) >= quorum.Majority(len(electorate)) {
			return otherBackup(c.Dir, c.Folder.Marker.Backup, nodes, theirs)
		}
	}
	return nil
}
