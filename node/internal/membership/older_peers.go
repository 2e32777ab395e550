package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/internal/program/version"
	"dems/node/internal/directory"
	"dems/node/storage"
	"dems/transport"
)

// ErrOlderPeer means that the cluster is below cluster.Floor, and that another node still runs an older version.
var ErrOlderPeer = errors.New("this version cannot run beside an older one")

// OlderPeers looks for nodes that run an older version, while the cluster is below cluster.Floor.
//
// The raise to the floor needs only a majority, and cannot be undone. An operator who upgrades one server at a time
// expects to be able to downgrade, and the raise would cut off the servers that don't know the new level. So a node
// stops instead, as long as it sees an older version running. Peers that don't respond are no obstacle.
type OlderPeers struct {
	Flags    directory.Flags
	Version  string
	Endpoint *transport.Endpoint
}

// CheckBeforeOpening returns ErrOlderPeer if the data directory dir is below the floor, and a peer runs an older
// version. It changes nothing in dir, so the older version can continue with it.
func (o OlderPeers) CheckBeforeOpening(ctx context.Context, dir string) error {
	// The errors are ignored, because opening the directory reports them with advice.
	level, _ := storage.StoredLevel(dir)
	if level == 0 || level >= cluster.Floor {
		return nil
	}
	topology, _ := storage.StoredTopology(dir)
	backup, _ := storage.StoredBackup(dir)

	// A cluster that is still bootstrapping is at level 1, too. It may do that with nodes of the previous release.
	isNew := !topology.HasID() && backup == cluster.BackupID{} && !storage.HoldsOperations(ctx, dir)
	if isNew {
		return nil
	}
	return o.check(ctx, &topology)
}

// check asks the nodes of own, this node's topology, and those in the flags. It returns ErrOlderPeer, with advice, if
// one of them runs an older version, and none has reached the floor.
func (o OlderPeers) check(ctx context.Context, own *cluster.Topology) error {
	ctx, cancel := context.WithTimeout(ctx, directory.ContactTimeout)
	defer cancel()

	type answer struct {
		status cluster.NodeStatus
		err    error
	}
	question := func(ctx context.Context, peer cluster.Site) (got answer) {
		visited := o.Endpoint.Visit(peer.Address)
		defer visited.Close()
		got.status, got.err = visited.Status(ctx)
		return got
	}

	var older []string
	for peer, got := range ask.All(ctx, o.peersOf(own), question) {
		theirs := &got.status.Topology
		switch {
		case errors.Is(got.err, transport.ErrOutdated):
			older = append(older, fmt.Sprintf("node %s runs a version that is too old for it", peer.Node))
		case got.status.ID != peer.Node, own.HasID() && theirs.HasID() && theirs.Cluster != own.Cluster:
			// The peer is down, or its address now belongs to another node.
		case theirs.Level >= cluster.Floor:
			return nil // this node has merely missed the raise
		case version.IsOlder(got.status.Version, o.Version):
			older = append(older, fmt.Sprintf("node %s runs version %.64q", peer.Node, got.status.Version))
		}
	}
	if len(older) == 0 {
		return nil
	}

	slices.Sort(older)
	return fmt.Errorf("%w: the cluster is below feature level %d (%s). To upgrade, %s. To keep selling instead, start "+
		"the previous version on this server again, and first raise the level: once every server runs version %s, "+
		"run demsctl cluster upgrade --yes",
		ErrOlderPeer, cluster.Floor, strings.Join(slices.Compact(older), "; "), cluster.UpgradeStep, version.Previous)
}

// peersOf returns the other nodes, once for each address that topology or the flags have for them.
func (o OlderPeers) peersOf(topology *cluster.Topology) (peers []cluster.Site) {
	add := func(id cluster.NodeID, address string) {
		peer := cluster.Site{Node: id, Address: address}
		if id != o.Flags.Self && topology.Site(id).Phase != cluster.Removed && !slices.Contains(peers, peer) {
			peers = append(peers, peer)
		}
	}
	for _, site := range topology.Sites {
		add(site.Node, site.Address)
	}
	for id, address := range o.Flags.Peers {
		add(id, address)
	}
	return peers
}
