package quorum

import (
	"slices"

	"dems/cluster"
)

// A server that was down or cut off may have missed changes to the topology, and has to learn them from the statuses of
// nodes, some of which may be wrong. A witness of a topology is a node that reports it, and that the topology itself
// lists as joined or leaving.

// leastWitnesses is the minimum number of witnesses before a server accepts a topology on their reports alone. A
// majority of the topology's nodes is not enough, because one wrong node could report a topology in which it is the
// only node. MayEnter and ProveDeparture have exceptions for a cluster of one node.
const leastWitnesses = 2

// Outdates reports whether a node's response shows that the caller's list of voters is out of date. topology is the log
// index of the topology under which the node responded, and configuration is the index of the caller's list. If so, the
// response must not count until the caller has learned the new voters. A node that falsely claims a high index only
// keeps its own response from counting.
func Outdates(topology, configuration uint64) bool {
	return topology > configuration
}

// witnessesNeeded returns how many witnesses a new topology needs. reported is the number of its nodes, and known is
// the number in the topology that the server has now. The witnesses must be a majority of the new nodes. They must also
// outnumber the largest minority of the known nodes, which could all be wrong and report a cluster of only themselves.
func witnessesNeeded(reported, known int) int {
	return max(Majority(reported), (known-1)/2+1, leastWitnesses)
}

// Confirmed returns the newest topology in statuses that has enough witnesses, or known if none of those is newer.
func Confirmed(known cluster.Topology, statuses map[cluster.NodeID]cluster.NodeStatus) cluster.Topology {
	newest := known
	before := len(known.Nodes(cluster.Joined, cluster.Leaving))
	for _, status := range statuses {
		reported := &status.Topology
		needed := witnessesNeeded(len(reported.Nodes(cluster.Joined, cluster.Leaving)), before)
		if reported.Index > newest.Index && witnessesOf(reported, statuses) >= needed {
			newest = *reported
		}
	}
	return newest
}

// MayEnter reports whether the empty node id, which wants to join, may accept t, the topology that the leader reports.
// The node stores t, so a false one would cut it off permanently. A majority of the nodes of t must therefore report
// it.
//
// If t has only one node, there is no other to confirm it. It is then accepted unless a node of the same cluster
// reports another topology, or t says that the node id was removed, which would stop that node permanently.
func MayEnter(id cluster.NodeID, t *cluster.Topology, statuses map[cluster.NodeID]cluster.NodeStatus) bool {
	if nodes := t.Nodes(cluster.Joined, cluster.Leaving); len(nodes) != 1 {
		return witnessesOf(t, statuses) >= Majority(len(nodes))
	}

	for _, status := range statuses {
		if status.Topology.Cluster == t.Cluster && !status.Topology.Equal(t) {
			return false
		}
	}
	return t.Site(id).Phase != cluster.Removed
}

// witnessesOf returns how many witnesses t has in statuses.
func witnessesOf(t *cluster.Topology, statuses map[cluster.NodeID]cluster.NodeStatus) (witnesses int) {
	for _, id := range t.Nodes(cluster.Joined, cluster.Leaving) {
		if status := statuses[id]; status.Topology.Equal(t) {
			witnesses++
		}
	}
	return witnesses
}

// Leads returns the topologies in statuses that are credible enough to dial their nodes: those from a node for which
// isTrusted is true, and those with leastWitnesses. (The name means clues, and is unrelated to Raft's leader.) A node
// that has missed changes finds its current peers this way, and can then collect enough statuses for Confirmed.
func Leads(statuses map[cluster.NodeID]cluster.NodeStatus, isTrusted func(cluster.NodeID) bool) []cluster.Topology {
	var leads []cluster.Topology
	for id, status := range statuses {
		if isTrusted(id) || witnessesOf(&status.Topology, statuses) >= leastWitnesses {
			leads = append(leads, status.Topology)
		}
	}
	return leads
}

// ProveDeparture reports whether the node id was removed permanently, and returns the topology that shows it. known is
// the newest topology that the node has itself.
//
// The proof normally comes from Confirmed. But a cluster that has shrunk to one node cannot supply two witnesses. So if
// known already shows that the node id is leaving, the report of the only remaining node is enough.
func ProveDeparture(
	id cluster.NodeID, known cluster.Topology, statuses map[cluster.NodeID]cluster.NodeStatus,
) (proof cluster.Topology, proven bool) {
	proof = Confirmed(known, statuses)

	if proof.Index == known.Index && known.Site(id).Phase != cluster.Removed {
		if last, found := lastNode(id, &known, statuses); found {
			proof = statuses[last].Topology
		}
	}
	return proof, proof.Site(id).Phase == cluster.Removed
}

// lastNode returns the only node that stays in the cluster, and false if there is no such single node. leaving is the
// node that wants proof of its removal.
func lastNode(
	leaving cluster.NodeID, known *cluster.Topology, statuses map[cluster.NodeID]cluster.NodeStatus,
) (cluster.NodeID, bool) {
	remaining := known.Nodes(cluster.Joined)
	if len(remaining) == 1 {
		// This is never another node while known lists leaving as joined, so no single peer can declare it removed
		// then.
		return remaining[0], true
	}

	// known may list several others, which were removed later without the leaving node hearing of it. Accept that only
	// if exactly one of them still reports itself as joined, and that one reports that it is alone.
	staying := slices.DeleteFunc(remaining, func(id cluster.NodeID) bool {
		reported := statuses[id].Topology
		return reported.Site(id).Phase != cluster.Joined
	})
	if len(staying) != 1 || known.Site(leaving).Phase != cluster.Leaving {
		return "", false
	}

	reported := statuses[staying[0]].Topology
	return staying[0], slices.Equal(reported.Nodes(cluster.Joined, cluster.Leaving), staying)
}

// IsDouble reports whether the node with the topology t has bootstrapped a second cluster by mistake, for example after
// losing its data directory. The signs are that it has never had a peer, and that nodes of another cluster dial it as
// one of their members. callers has the topologies of the nodes that have dialled it. One such caller is not enough,
// because it may be the one with the wrong data directory.
func IsDouble(t *cluster.Topology, callers []cluster.Topology) bool {
	if len(t.Sites) != 1 {
		return false
	}

	witnesses := 0
	for _, theirs := range callers {
		if theirs.Cluster != t.Cluster && theirs.Site(t.Sites[0].Node).Phase == cluster.Joined {
			witnesses++
		}
	}
	return witnesses >= leastWitnesses
}

// IsAstray reports whether the node with the topology t was started with another cluster's data directory, so that it
// can never find a leader. That is the case if a majority of the nodes of t is among strangers, the peers that have
// responded as members of another cluster.
func IsAstray(t *cluster.Topology, strangers []cluster.NodeID) bool {
	nodes := t.Nodes(cluster.Joined, cluster.Leaving)
	needed := Majority(len(nodes))
	foreign := slices.DeleteFunc(nodes, func(id cluster.NodeID) bool { return !slices.Contains(strangers, id) })
	return len(foreign) >= needed
}

// Electorate returns the sorted nodes among which ProveRemoval needs a majority: the node id, and the joined and
// leaving nodes of t. At feature level 1, which has no topology, it uses the configured peers instead.
func Electorate(id cluster.NodeID, peers []cluster.NodeID, t *cluster.Topology) []cluster.NodeID {
	if t.HasID() {
		peers = t.Nodes(cluster.Joined, cluster.Leaving)
	}
	return slices.Compact(slices.Sorted(slices.Values(append([]cluster.NodeID{id}, peers...))))
}
