package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/node/internal/directory"
	"dems/quorum"
)

// errRefused means that a majority of the nodes does not accept this one.
var errRefused = errors.New("the cluster rejects this node")

// Register proposes this node's registration until a majority has accepted it. It returns an error
// if a majority refuses: the node was started with other cities, and all its results would be
// wrong. A node that has been replaced does not fail here; it learns of its removal from its peers.
func (j *Joiner) Register(ctx context.Context) error {
	for attempt := 0; ctx.Err() == nil; attempt++ {
		registration := cluster.Registration{
			ID: string(j.Flags.Self), Address: j.Flags.Peers[j.Flags.Self], Version: j.Version,
			Cities: j.Cities.String(), Time: time.Now().UTC().Truncate(time.Millisecond),
			Incarnation: j.Folder.Marker.Incarnation, Session: uint64(j.Folder.FoundingLevel()),
		}
		err := j.proposeRegistration(ctx, registration)
		if err == nil {
			j.Logger.Info("registered its address with the cluster", "address", registration.Address)
			j.compareFlags()
			return nil
		}
		topology := j.Peers.Topology()
		isLeaving := slices.Contains(topology.Nodes(cluster.Leaving, cluster.Removed), j.Flags.Self)
		if errors.Is(err, errRefused) && !isLeaving && ctx.Err() == nil && !j.Manager.HasSuccessor(ctx) {
			return err
		}
		j.Logger.Debug("registration", "error", err)
		if errors.Is(err, cluster.ErrNoLeader) {
			attempt = 0 // until a node is registered, nobody knows that it has a past
		}
		pause(ctx, attempt)
	}
	return nil
}

// proposeRegistration proposes a registration once, and asks all nodes whether they have accepted
// it. It believes no single node: the leader itself may have been started with other cities.
func (j *Joiner) proposeRegistration(ctx context.Context, registration cluster.Registration) error {
	leader := j.nodeByID(j.Raft.Member().Leader())
	if leader == nil {
		return cluster.ErrNoLeader
	}
	asking, cancel := context.WithTimeout(ctx, j.Raft.Member().Patience(directory.AskTimeout))
	defer cancel()
	reply, err := leader.Propose(asking, cluster.AppendEntry(nil, &cluster.Entry{
		Kind: cluster.RegisterNodeEntry, Registration: registration,
	}))
	index := reply.Vote.Index
	reason, ok := errors.AsType[*cluster.ReplicaError](err)
	refused := ok && reason.Kind == cluster.BadRequest
	if refused { // it is in the log nevertheless, at an index that the reply does not name
		index, err = leader.ReadIndex(asking)
	}
	if err != nil {
		return err
	}
	nodes := j.clusterNodes()
	accepting, refusing := j.countRegistered(ctx, nodes, registration, index)
	switch {
	case accepting >= quorum.Majority(len(nodes)):
		return nil
	case refusing < quorum.Majority(len(nodes)):
		return fmt.Errorf("%d nodes have accepted the registration, %d have not", accepting, refusing)
	case refused:
		return fmt.Errorf("%w: %w", errRefused, reason.Err)
	}
	return fmt.Errorf("%w: %d of %d nodes did not accept its registration with the cities %s: "+
		"start every node with the same --cities", errRefused, refusing, len(nodes), j.Cities)
}

// compareFlags warns of flags that an operator may have edited in order to change the cluster.
func (j *Joiner) compareFlags() {
	topology, nodes := j.Peers.Topology(), j.clusterNodes()
	for _, id := range j.Flags.Founders() {
		site, address := topology.Site(id), j.Flags.Peers[id]
		switch {
		case site.Phase == "" && !slices.Contains(nodes, id):
			j.Logger.Warn("--peers does not change the nodes of a cluster; to add one, run demsctl cluster add", "peer", id)
		case id == j.Flags.Self && site.Phase != "" && address != site.Address && address != site.First:
			j.Logger.Warn("the cluster has a different address for this node; to change it, run demsctl cluster move",
				"has", site.Address, "flag", address)
		}
	}
}

// clusterNodes returns the nodes of the topology. At level 1 it returns the configured ones, without
// those that are known not to be the cluster's.
func (j *Joiner) clusterNodes() []cluster.NodeID {
	if topology := j.Peers.Topology(); topology.HasID() {
		return topology.Nodes(cluster.Joined, cluster.Leaving)
	}

	roster := j.State.Roster()
	known := roster.Nodes()
	if len(known) == 0 || roster.Index <= j.Folder.Marker.Backup.Index {
		return j.Flags.Founders()
	}

	return slices.DeleteFunc(j.Flags.Founders(), func(id cluster.NodeID) bool { return !slices.Contains(known, id) })
}

// countRegistered asks every node, this one included, whether its registry has a registration once
// an index is applied there. It returns when a majority agrees or all have answered.
func (j *Joiner) countRegistered(
	ctx context.Context, nodes []cluster.NodeID, registration cluster.Registration, index uint64,
) (accepting, refusing int) {
	isRegistered := func(ctx context.Context, id cluster.NodeID) error {
		registry, err := j.registryOf(ctx, id, index)
		if err == nil && !slices.ContainsFunc(registry.Nodes, func(r cluster.Registration) bool {
			return r.ID == registration.ID && r.Incarnation == registration.Incarnation &&
				r.Time.Equal(registration.Time)
		}) {
			err = errRefused
		}
		return err
	}
	for _, err := range ask.All(ctx, nodes, isRegistered) {
		switch {
		case err == nil:
			accepting++
		case errors.Is(err, errRefused):
			refusing++
		}
		if max(accepting, refusing) >= quorum.Majority(len(nodes)) {
			break
		}
	}
	return accepting, refusing
}

// registryOf reads the registry of a node once it has applied an index.
func (j *Joiner) registryOf(ctx context.Context, id cluster.NodeID, index uint64) (cluster.Registry, error) {
	ctx, cancel := context.WithTimeout(ctx, directory.AskTimeout)
	defer cancel()
	peer := j.nodeByID(id)
	if peer == nil {
		return cluster.Registry{}, fmt.Errorf("%s is not a node of the cluster", id)
	}
	reply, err := peer.Query(ctx, cluster.QueryBatch{
		MinIndex: index, Queries: []cluster.Query{{Kind: cluster.RegistryQuery}},
	})
	if err != nil {
		return cluster.Registry{}, err
	}
	if len(reply.Answers) != 1 {
		return cluster.Registry{}, fmt.Errorf("node %s gave %d answers to one query", id, len(reply.Answers))
	}
	return cluster.DecodeRegistry(reply.Answers[0].Result)
}
