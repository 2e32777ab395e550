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

// Register proposes this node's registration until a majority has accepted it or ctx ends. It returns an error if a
// majority rejects it: the node was then started with different cities, and all its results would be wrong.
//
// A node that is being removed or has been replaced may be rejected, too. That is no error here, because the node
// learns of its removal from its peers.
func (j *Joiner) Register(ctx context.Context) error {
	for attempt := 0; ctx.Err() == nil; attempt++ {
		// A node has no session, so that field carries the feature level that it wants a new cluster to start at.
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
			// Keep the pauses short, so that the node registers right after the election. If it lost its data directory
			// before registering, its peers would mistake it for a new node.
			attempt = 0
		}
		pause(ctx, attempt)
	}
	return nil
}

// proposeRegistration proposes registration once, and asks all nodes whether they have accepted it. The leader's reply
// is not enough, because the leader itself may have been started with different cities.
func (j *Joiner) proposeRegistration(ctx context.Context, registration cluster.Registration) error {
	leader := j.nodeByID(j.Raft.Member().Leader())
	if leader == nil {
		return cluster.ErrNoLeader
	}
	if err := j.Countdown.beforeRegistering(ctx, registration); err != nil {
		return err
	}
	asking, cancel := context.WithTimeout(ctx, j.Raft.Member().Patience(directory.AskTimeout))
	defer cancel()
	reply, err := leader.Propose(asking, cluster.AppendEntry(nil, &cluster.Entry{
		Kind: cluster.RegisterNodeEntry, Registration: registration,
	}))
	index := reply.Vote.Index
	reason, ok := errors.AsType[*cluster.ReplicaError](err)
	refused := ok && reason.Kind == cluster.BadRequest
	if refused { // the entry is in the log anyway, but an error carries no index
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

// compareFlags logs a warning if --peers differs from the cluster's topology. An operator may have edited the flag in
// the belief that this adds or moves a node.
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

// clusterNodes returns the nodes whose majority decides on a registration. Normally they come from the topology. A
// cluster at feature level 1 has none, so they are the nodes in the flags, less any that the state shows not to be
// members.
func (j *Joiner) clusterNodes() []cluster.NodeID {
	if topology := j.Peers.Topology(); topology.HasID() {
		return topology.Nodes(cluster.Joined, cluster.Leaving)
	}

	roster := j.State.Roster()
	known := roster.Nodes()
	if len(known) == 0 || roster.Index <= j.Folder.Marker.Backup.Index { // no configuration has been applied yet
		return j.Flags.Founders()
	}

	return slices.DeleteFunc(j.Flags.Founders(), func(id cluster.NodeID) bool { return !slices.Contains(known, id) })
}

// countRegistered asks each of nodes, which may include this one, whether its registry contains registration once it
// has applied index. It returns as soon as a majority agrees, or when all calls have finished.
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

// registryOf returns the registry of node id, once that node has applied index.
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
