package election

import (
	"dems/cluster"

	"github.com/hashicorp/raft"
)

// ServerID returns Raft's ID for an incarnation of a node. Every incarnation has its own, so the votes and
// acknowledgements of an earlier one never count for a later one.
func ServerID(node cluster.Incarnation) raft.ServerID { return raft.ServerID(node.String()) }

// Members returns the members in configuration. They have no addresses, because Raft knows only their node IDs.
func Members(configuration raft.Configuration) []cluster.Member {
	members := make([]cluster.Member, len(configuration.Servers))
	for i, server := range configuration.Servers {
		node, _ := cluster.ParseIncarnation(string(server.ID)) // ServerID wrote it
		members[i] = cluster.Member{ID: node.Node, Incarnation: node.Number, Suffrage: cluster.Nonvoter}
		if server.Suffrage == raft.Voter {
			members[i].Suffrage = cluster.Voter
		}
	}
	return members
}

// FirstConfiguration returns the configuration of a new cluster: the first incarnations of all
// nodes, as voters.
func FirstConfiguration(nodes []cluster.NodeID) raft.Configuration {
	var configuration raft.Configuration
	for _, id := range nodes {
		configuration.Servers = append(configuration.Servers, raft.Server{
			Suffrage: raft.Voter, ID: ServerID(cluster.Incarnation{Node: id, Number: 1}),
			Address: raft.ServerAddress(id),
		})
	}
	return configuration
}

// memberOf returns the member id from the configuration of r, or the zero value if there is no such member.
func memberOf(r *raft.Raft, id cluster.NodeID) cluster.Member {
	for _, member := range Members(r.GetConfiguration().Configuration()) {
		if member.ID == id {
			return member
		}
	}
	return cluster.Member{}
}

// voter returns the server ID of the node id, and reports whether it is a voter.
func voter(r *raft.Raft, id cluster.NodeID) (raft.ServerID, bool) {
	member := memberOf(r, id)
	return ServerID(cluster.Incarnation{Node: id, Number: member.Incarnation}), member.Suffrage == cluster.Voter
}
