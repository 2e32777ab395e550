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
	// searchInterval is how often a node without a leader looks for its cluster.
	searchInterval = 500 * time.Millisecond
	// farewellTime is how long a removed node keeps running if only one node remains. Front ends would not believe the
	// remaining node alone, so they need to see the removal in this node's status, too. They poll every second.
	farewellTime = 2 * time.Second
)

// RemovedError returns the error with which node id stops after its permanent removal. dir is its data directory.
func RemovedError(id cluster.NodeID, dir string) error {
	return fmt.Errorf("%w: %s will never respond again, and data directory %s is kept; to use this machine again, add "+
		"it with a new ID and an empty directory", lifecycle.ErrRemoved, id, dir)
}

// Monitor checks that a running node still belongs to its cluster, and that the other nodes can reach it.
type Monitor struct {
	Flags  directory.Flags
	Dir    string
	Logger *slog.Logger
	// ToleratesPauses is set if the election timeout is longer than the default. The node may then remain the leader long
	// after it has lost contact with its peers.
	ToleratesPauses bool

	Folder   *storage.Folder
	Endpoint *transport.Endpoint
	Raft     *lifecycle.Raft
	Peers    *directory.Directory
	State    interface{ Voters() quorum.Voters }
	Applier  interface{ Stuck() error }
	Manager  interface {
		View(ctx context.Context) *quorum.View
		Successor(ctx context.Context) cluster.NodeID
	}

	HandOver func(ctx context.Context, to cluster.NodeID) error // transfers leadership
	Fail     func(reason error)                                 // stops the node permanently
}

// KeepInTouch keeps the node in touch with its cluster until ctx ends. While the node has no leader, is stuck or is being
// removed, it asks all nodes that it can find for their topology, because the members may have changed while this node
// was down.
//
// It stops the node if it has been removed, since Raft does not notify a removed node. It also stops a node whose
// data directory belongs to another cluster.
func (m *Monitor) KeepInTouch(ctx context.Context) {
	var unconfirmed condition.Set[cluster.NodeID]
	for wait.For(ctx, searchInterval) {
		known := m.Peers.Topology()
		if err := m.checkDouble(ctx, &known); err != nil {
			m.Fail(err)
			return
		}

		phase := known.Site(m.Flags.Self).Phase
		// A stuck node applies no changes of addresses or members, but needs to reach its peers to get past its entry.
		isFollowing := m.Raft.Member().Leader() != "" && m.Applier.Stuck() == nil
		if isFollowing && phase != cluster.Leaving && phase != cluster.Removed {
			continue
		}

		statuses, strangers := m.Peers.LookAround(ctx)
		if quorum.IsAstray(&known, strangers) {
			m.Fail(fmt.Errorf("the nodes %v belong to another cluster, but data directory %s belongs to cluster %s: "+
				"start this node with the correct directory, or start it with an empty one and %w",
				strangers, m.Dir, known.Cluster, storage.ErrReplace))
			return
		}

		// An unknown node may claim to be a newer member. m.Peers does not adopt such a node unless another node
		// confirms the claim, so only the operator can resolve this.
		for id, status := range statuses {
			address := status.Topology.Site(id).Address
			isUnknown := m.Peers.Peer(id) == nil && address != "" && status.Topology.Cluster == known.Cluster
			if isUnknown && status.Topology.Index > known.Index {
				unconfirmed.Of(id).Occur(m.Logger, slog.LevelWarn, "a node reports that it was added while this one was down, but no "+
					"other node confirms that; if it is true, add it to --peers", "peer", id, "udp", address)
			}
		}

		proof, isRemoved := quorum.ProveDeparture(m.Flags.Self, known, statuses)
		if !isRemoved {
			continue
		}

		var err error
		// Store the proof, so that the node still knows of its removal after a restart. A node that does not know its
		// cluster's ID does not store it, because the proof could be about a node of the same name in another cluster.
		if proof.Cluster == known.Cluster {
			err = m.Peers.Keep(proof)
		}
		if len(proof.Nodes(cluster.Joined)) == 1 {
			wait.For(ctx, farewellTime)
		}
		m.Fail(errors.Join(RemovedError(m.Flags.Self, m.Dir), err))
	}
}

// CheckBackup returns an error if, according to statuses, a majority of the nodes was restored from a different backup
// than this node. Raft already refuses to connect to such nodes; the error tells the operator why this node does not
// take part. Empty nodes are not counted, because this node may have the only copy of the data.
func (m *Monitor) CheckBackup(statuses map[cluster.NodeID]cluster.NodeStatus) error {
	nodesByBackup := make(map[cluster.BackupID][]cluster.NodeID)
	topology := m.Peers.Topology()
	electorate := quorum.Electorate(m.Flags.Self, m.Flags.Others(), &topology)
	for _, id := range electorate {
		if status, found := statuses[id]; found && !status.Fresh && status.Backup != m.Folder.Marker.Backup {
			nodesByBackup[status.Backup] = append(nodesByBackup[status.Backup], id)
		}
	}
	for theirs, nodes := range nodesByBackup {
		if len(nodes) >= quorum.Majority(len(electorate)) {
			return otherBackup(m.Dir, m.Folder.Marker.Backup, nodes, theirs)
		}
	}
	return nil
}
