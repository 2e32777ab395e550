package election

import (
	"dems/cluster"

	"github.com/hashicorp/raft"
)

// ServerID returns Raft's name for an incarnation of a node. Every incarnation has its own, so
// nothing that an earlier one promised counts for a later one.
func ServerID(node cluster.Incarnation) raft.ServerID { return raft.ServerID(node.String()) }

// Members translates Raft's configuration, which has no addresses: a server's address is its node
// ID.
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

// memberOf returns a node as a member, the zero value if it is none.
func memberOf(r *raft.Raft, id cluster.NodeID) cluster.Member {
	for _, member := range Members(r.GetConfiguration().Configuration()) {
		if member.ID == id {
			return member
		}
	}
	return cluster.Member{}
}

// voter returns Raft's name for a node if it has a vote.
func voter(r *raft.Raft, id cluster.NodeID) (raft.ServerID, bool) {
	member := memberOf(r, id)
	return ServerID(cluster.Incarnation{Node: id, Number: member.Incarnation}), member.Suffrage == cluster.Voter
}
