package quorum

import (
	"slices"

	"dems/cluster"
)

// Standing is what a peer's status means to a node without a log that wants to found a cluster.
type Standing uint8

// The standings.
const (
	PeerUnready      Standing = iota // the peer has a past and cannot tell it yet
	PeerEmpty                        // it is empty too, or freshly restored from the same backup
	PeerFounded                      // it has founded this cluster; it consents unless it has registered the node
	PeerRemovedNode                  // its cluster has removed the node's first incarnation
	PeerOtherCluster                 // it belongs to a cluster of other nodes
	PeerOtherBackup                  // it comes from another backup, or only one of the two does
	PeerRunning                      // its cluster has an ID: a node gets in only if an operator adds it
)

// StandingOf returns the standing of a peer towards a node that wants to found a cluster of some
// nodes, itself included.
func StandingOf(
	peer *cluster.NodeStatus, id cluster.NodeID, founders []cluster.NodeID, backup cluster.BackupID,
) Standing {
	if peer.Topology.HasID() && (backup == cluster.BackupID{} || backup == peer.Backup) {
		return PeerRunning
	}
	if backup == (cluster.BackupID{}) && !peer.Fresh && !peer.Ready {
		return PeerUnready // it may be the survivor of a restored cluster
	}
	if peer.Backup != backup {
		return PeerOtherBackup
	}

	// A later incarnation without data comes from a cluster of which it knows nothing yet.
	isEmpty := peer.Fresh && peer.Incarnation == 1
	roster := Roster{Members: peer.Members, MemberStatuses: peer.MemberStatuses}
	founders = slices.Sorted(slices.Values(founders))
	switch {
	case isEmpty && peer.Founders != nil && !slices.Equal(peer.Founders, founders):
		return PeerOtherCluster
	case isEmpty && peer.Configuration <= backup.Index+1:
		return PeerEmpty // it has written no configuration; a restored log begins with another entry
	case isEmpty:
		roster.MemberStatuses = nil // they describe the cluster that the backup comes from
	case !peer.Ready:
		return PeerUnready
	}

	switch {
	case !slices.Equal(roster.Nodes(), founders):
		return PeerOtherCluster
	case !roster.Has(cluster.Incarnation{Node: id, Number: 1}):
		return PeerRemovedNode
	case isEmpty:
		return PeerEmpty
	}
	return PeerFounded
}

// MayFound reports whether enough nodes consent to a new cluster: all of them. A majority is not
// enough, because the silent node may hold the only copy of a cluster's data.
func MayFound(consenting, founders int) bool {
	return consenting == founders
}

// AwaitedFounders returns the members that have to register before the first front end may. An
// unregistered founder that loses its folder looks like a new node, so no acknowledged operation
// may depend on it.
//
// A cluster with a front end awaits nobody. Version 0.1.0 served before all founders had come.
func AwaitedFounders(members []cluster.Member, registry *cluster.Registry) []cluster.NodeID {
	if len(registry.FrontEnds) > 0 {
		return nil
	}

	var awaited []cluster.NodeID
	for _, member := range members {
		isRegistered := slices.ContainsFunc(registry.Nodes, func(r cluster.Registration) bool {
			return r.ID == string(member.ID)
		})
		if member.Incarnation == 1 && !isRegistered {
			awaited = append(awaited, member.ID)
		}
	}
	return awaited
}

// Nodes returns the sorted IDs of the cluster's nodes: its members, and those that are being
// replaced or kept out.
func (r *Roster) Nodes() []cluster.NodeID {
	var ids []cluster.NodeID
	for _, member := range r.Members {
		ids = append(ids, member.ID)
	}
	for _, status := range r.MemberStatuses {
		ids = append(ids, status.Node)
	}

	slices.Sort(ids)
	return slices.Compact(ids)
}
