package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/ask"
	"dems/internal/wait"
	"dems/node/storage"
	"dems/quorum"
)

const (
	// contactInterval is how often a node without a leader looks for its cluster.
	contactInterval = 500 * time.Millisecond
	// contactTimeout bounds one such look, and the leader's look at the address of a new node.
	contactTimeout = 700 * time.Millisecond
	// farewellTime is how long the second to last node tells front ends that it was removed. They
	// poll every second, and would not believe the last node alone.
	farewellTime = 2 * time.Second
)

// ErrRemoved is the error of Run and of Open when an operator has removed the node for good. Its
// data folder stays as it is.
var ErrRemoved = errors.New("the node was removed from the cluster")

func (r *replica) removedError() error {
	return fmt.Errorf("%w: %s never answers again, and data folder %s is kept; to use this machine again, "+
		"add it with a new ID and an empty folder", ErrRemoved, r.config.ID, r.config.DataDir)
}

// keepContact looks for the cluster while this node has no leader, until ctx ends. The nodes may
// have changed while it was away. It ends the node if it was removed, which Raft does not tell it.
func (s *server) keepContact(ctx context.Context) {
	var warned time.Time
	for wait.For(ctx, contactInterval) {
		known := s.peers.Topology()
		if err := s.checkDouble(ctx, &known); err != nil {
			s.fail(err)
			return
		}

		phase := known.Site(s.config.ID).Phase
		if s.raft().Leader() != "" && phase != cluster.Leaving && phase != cluster.Removed {
			continue
		}

		statuses, strangers := s.lookAround(ctx)
		if quorum.IsAstray(&known, strangers) {
			s.fail(fmt.Errorf("the nodes %v belong to another cluster than data folder %s, which is of cluster %s: "+
				"start this node with its own folder, or with an empty one and %w",
				strangers, s.config.DataDir, known.Cluster, storage.ErrReplace))
			return
		}

		for id, status := range statuses {
			address := status.Topology.Site(id).Address
			isUnknown := s.peers.Peer(id) == nil && address != "" && status.Topology.Cluster == known.Cluster
			if isUnknown && status.Topology.Index > known.Index && time.Since(warned) >= waitingLogInterval {
				s.config.Logger.Warn("a node says that it was added while this one was away, and no other confirms "+
					"that; if it is true, add it to --peers", "peer", id, "udp", address)
				warned = time.Now()
			}
		}

		proof, isRemoved := quorum.ProveDeparture(s.config.ID, known, statuses)
		if !isRemoved {
			continue
		}

		var err error
		if proof.Cluster == known.Cluster { // without an ID, the node cannot be sure that it is meant
			err = s.peers.keep(proof)
		}
		if len(proof.Nodes(cluster.Joined)) == 1 {
			wait.For(ctx, farewellTime)
		}
		s.fail(errors.Join(s.removedError(), err))
	}
}

// lookAround asks every node that it can find for its status: its peers, those of its flags, and
// those that have dialled it. The directory follows the topologies that they report. Strangers are
// the nodes that belong to another cluster.
func (s *server) lookAround(
	ctx context.Context,
) (statuses map[cluster.NodeID]cluster.NodeStatus, strangers []cluster.NodeID) {
	ctx, cancel := context.WithTimeout(ctx, contactTimeout)
	defer cancel()

	type contact struct {
		id      cluster.NodeID
		address string // "": as the directory has it
	}
	var contacts []contact
	for _, id := range s.peers.all() {
		contacts = append(contacts, contact{id: id})
	}

	known, others := s.peers.Topology(), maps.Clone(s.config.Peers)
	maps.Copy(others, s.config.Endpoint.CallingNodes())
	for id, address := range others {
		if id != s.config.ID && s.peers.Peer(id) == nil && known.Site(id).Phase != cluster.Removed {
			contacts = append(contacts, contact{id, address})
		}
	}

	type answer struct {
		status cluster.NodeStatus
		err    error
	}
	question := func(ctx context.Context, c contact) (got answer) {
		got.status, got.err = s.statusAt(ctx, c.id, c.address)
		return got
	}
	statuses = make(map[cluster.NodeID]cluster.NodeStatus)
	for c, got := range ask.All(ctx, contacts, question) {
		if got.status.ID == c.id {
			statuses[c.id] = got.status
		} else if cluster.KindOf(got.err) == cluster.OtherCluster {
			strangers = append(strangers, c.id)
		}
	}
	slices.Sort(strangers)

	leads := quorum.Leads(statuses, func(id cluster.NodeID) bool {
		return s.config.Peers[id] != "" || known.Site(id).Phase != ""
	})
	if slices.ContainsFunc(leads, func(t cluster.Topology) bool { return t.Index > known.Index }) {
		s.peers.follow(leads)
	}
	return statuses, strangers
}

// statusAt returns the status of whatever node answers at an address or, without one, of a peer.
func (s *server) statusAt(ctx context.Context, id cluster.NodeID, address string) (cluster.NodeStatus, error) {
	if address != "" {
		replica := s.config.Endpoint.Replica(address)
		defer replica.Close()
		return replica.Status(ctx)
	}

	peer := s.peers.Peer(id)
	if peer == nil {
		return cluster.NodeStatus{}, fmt.Errorf("%s is no node of the cluster", id)
	}
	return peer.Status(ctx)
}
