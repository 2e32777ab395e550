package quorum

import (
	"slices"

	"dems/cluster"
)

// leastWitnesses is how many nodes have to report a topology until a server that does not know them
// believes it. One wrong node could name itself as the whole cluster.
const leastWitnesses = 2

// Outdates reports whether an answer shows that a configuration is out of date: the node gave it
// under a topology with a later index. The answer does not count until the voters of that topology
// are known. A node that lies about the index only excludes itself.
func Outdates(topology, configuration uint64) bool {
	return topology > configuration
}

// witnessesNeeded returns how many of some reported nodes have to agree until a server believes them
// that knows other nodes: a majority, and more than could be wrong among the known ones.
func witnessesNeeded(reported, known int) int {
	return max(Majority(reported), (known-1)/2+1, leastWitnesses)
}

// Confirmed returns the newest topology that enough of its own nodes report. It returns the known one
// if none is newer.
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

// MayEnter reports whether an empty node may act on the topology that the leader reports: a majority
// of its nodes reports it, too. The empty node keeps it, so a false one would cut it off for good. A
// leader that calls itself the only node is believed unless a node answers otherwise, but never about
// a removal.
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

// witnessesOf returns how many nodes of a topology report it.
func witnessesOf(t *cluster.Topology, statuses map[cluster.NodeID]cluster.NodeStatus) (witnesses int) {
	for _, id := range t.Nodes(cluster.Joined, cluster.Leaving) {
		if status := statuses[id]; status.Topology.Equal(t) {
			witnesses++
		}
	}
	return witnesses
}

// Leads returns the reported topologies by which a node that has missed changes finds its peers:
// those of a node that it trusts, and those that two nodes agree on.
func Leads(statuses map[cluster.NodeID]cluster.NodeStatus, isTrusted func(cluster.NodeID) bool) []cluster.Topology {
	var leads []cluster.Topology
	for id, status := range statuses {
		if isTrusted(id) || witnessesOf(&status.Topology, statuses) >= leastWitnesses {
			leads = append(leads, status.Topology)
		}
	}
	return leads
}

// ProveDeparture returns a topology that proves that a node was removed for good. A node that knows
// that it is leaving believes the only node that remains.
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

// lastNode returns the only node that remains beside one that is leaving. If others were removed right
// after it, that node knows several. Then the last one says that it is alone, and no other objects.
func lastNode(
	leaving cluster.NodeID, known *cluster.Topology, statuses map[cluster.NodeID]cluster.NodeStatus,
) (cluster.NodeID, bool) {
	remaining := known.Nodes(cluster.Joined)
	if len(remaining) == 1 {
		return remaining[0], true
	}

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

// IsDouble reports whether a node has founded a cluster alone, instead of joining the one that it belongs to:
// it never had a peer, and nodes of another cluster dial it as one that has joined theirs. callers has
// their topologies. One such node may be astray itself.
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

// IsAstray reports whether a majority of a topology's nodes answers as nodes of another cluster. The
// node that has this topology was started with a wrong folder, and can never get a leader.
func IsAstray(t *cluster.Topology, strangers []cluster.NodeID) bool {
	nodes := t.Nodes(cluster.Joined, cluster.Leaving)
	needed := Majority(len(nodes))
	foreign := slices.DeleteFunc(nodes, func(id cluster.NodeID) bool { return !slices.Contains(strangers, id) })
	return len(foreign) >= needed
}

// Electorate returns the nodes whose majority proves that an incarnation of a node was removed, the
// node included: those of the topology or, at level 1, the configured ones.
func Electorate(id cluster.NodeID, peers []cluster.NodeID, t *cluster.Topology) []cluster.NodeID {
	if t.HasID() {
		peers = t.Nodes(cluster.Joined, cluster.Leaving)
	}
	return slices.Compact(slices.Sorted(slices.Values(append([]cluster.NodeID{id}, peers...))))
}
