package quorum

import (
	"slices"

	"dems/cluster"
)

// To found a cluster is to bootstrap it, and the founders are its initial nodes. A node without a Raft log cannot tell
// whether its cluster is new, or whether it has lost its data directory. In the second case, bootstrapping could lose
// acknowledged writes. So it first asks the other founders for their status. Once the cluster runs, each server
// registers: it records in the replicated state that it has taken part.

// Standing classifies a peer's status for a node that wants to bootstrap. Only PeerEmpty and PeerFounded can count as
// consent.
type Standing uint8

// The standings.
const (
	PeerUnready      Standing = iota // the peer has been in a cluster, but has not caught up enough to describe it
	PeerEmpty                        // it is empty too, or freshly restored from the same backup
	PeerFounded                      // it has bootstrapped this cluster; consent, unless the node has registered before
	PeerRemovedNode                  // its cluster has removed the node's first incarnation
	PeerOtherCluster                 // it belongs to a cluster of other nodes
	PeerOtherBackup                  // it comes from another backup, or only one of the two does
	PeerRunning                      // its cluster has an ID: a node can join only if an operator adds it
)

// StandingOf classifies peer for the node id, which wants to bootstrap a cluster of founders, itself included. backup
// identifies the backup that the node was restored from, and is zero if there is none.
func StandingOf(
	peer *cluster.NodeStatus, id cluster.NodeID, founders []cluster.NodeID, backup cluster.BackupID,
) Standing {
	if peer.Topology.HasID() && (backup == cluster.BackupID{} || backup == peer.Backup) {
		return PeerRunning
	}
	if backup == (cluster.BackupID{}) && !peer.Fresh && !peer.Ready {
		// The peer may be the last node with the data of a cluster that was once restored. Don't report that as a
		// mismatch of backups.
		return PeerUnready
	}
	if peer.Backup != backup {
		return PeerOtherBackup
	}

	// A later incarnation without data is not new: an existing cluster has emptied it to replace it.
	isEmpty := peer.Fresh && peer.Incarnation == 1
	roster := Roster{Members: peer.Members, MemberStatuses: peer.MemberStatuses}
	founders = slices.Sorted(slices.Values(founders))
	switch {
	case isEmpty && !slices.Equal(peer.Founders, founders):
		return PeerOtherCluster
	case isEmpty && peer.Configuration <= backup.Index+1:
		// The peer has not written a Raft configuration, so it has no members to compare. In a restored log, the
		// configuration follows another entry, which is at backup.Index+1.
		return PeerEmpty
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

// MayFound reports whether enough nodes consent to a new cluster: all of them. A majority is not enough, because a node
// that has not responded may hold the only copy of a cluster's data.
func MayFound(consenting, founders int) bool {
	return consenting == founders
}

// AwaitedFounders returns the members that have to register before the first front end may. If a founder lost its data
// directory before it had registered, it would pass for a new node, and bootstrap again without the entries that it had
// stored. So clients must not be served until then.
//
// Once a front end has registered, the result is empty. Version 0.1.0 did not wait, so a cluster that it created may be
// serving clients although a founder has never registered.
func AwaitedFounders(members []cluster.Member, registry *cluster.Registry) []cluster.NodeID {
	if len(registry.FrontEnds) > 0 {
		return nil
	}

	var awaited []cluster.NodeID
	for _, member := range members {
		isRegistered := slices.ContainsFunc(registry.Nodes, func(r cluster.Registration) bool {
			return r.ID == string(member.ID)
		})
		// A later incarnation comes from a replacement and never bootstraps, so there is no need to wait for it.
		if member.Incarnation == 1 && !isRegistered {
			awaited = append(awaited, member.ID)
		}
	}
	return awaited
}

// Nodes returns the sorted IDs of the cluster's nodes: its members, and those that are being replaced or are
// quarantined.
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
