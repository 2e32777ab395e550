package frontend

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"dems"
	"dems/cluster"
	"dems/internal/replica"
	"dems/internal/wait"
	"dems/quorum"
)

// node is one node as this front end knows it.
type node struct {
	address string
	replica replica.Full
	pollNow wait.Signal
	dropped atomic.Bool    // no later view has it
	usurper cluster.NodeID // answered the last poll in its place; members.mu guards it
	id      atomic.Pointer[cluster.NodeID]
	health  atomic.Pointer[cluster.Health] // its last report; nil: none

	mu   sync.Mutex
	last quorum.Peer // what polls and proposals have shown; its ID is not used
}

// name returns the node's ID. It is "" until the node has answered or a configuration has named its
// address, and never changes after that.
func (n *node) name() cluster.NodeID {
	if id := n.id.Load(); id != nil {
		return *id
	}
	return ""
}

// is reports whether id is the node's ID. Nodes prove their IDs, so an answer with another ID comes
// from another node at the same address. It must not count as this node's.
func (n *node) is(id cluster.NodeID) bool { return id == n.name() }

// peer returns the node as package quorum sees it.
func (n *node) peer() quorum.Peer {
	n.mu.Lock()
	defer n.mu.Unlock()
	peer := n.last
	peer.ID = n.name()
	return peer
}

// learn changes what is known of the node.
func (n *node) learn(change func(peer *quorum.Peer)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change(&n.last)
}

// view is the cluster as the front end knows it. It never changes; a new view replaces it.
type view struct {
	nodes         []*node
	configuration quorum.Configuration // has no members until a majority has reported them
	cities        dems.Cities          // of its topology; nil at level 1
	voters        []*node
	incarnations  quorum.Voters // the voters and the incarnations whose answers count
	leader        *node         // nil: unknown
	term          uint64
	short         string        // what a majority has nearly used up, disk or memory, or ""
	replaced      chan struct{} // closed when another view replaces this one
}

// awaitChange waits until another view replaces this one, for at most refreshInterval.
func (v *view) awaitChange(ctx context.Context) { wait.Signal(v.replaced).Wait(ctx, refreshInterval) }

// majority returns how many equal answers decide.
func (v *view) majority() int { return quorum.Majority(len(v.voters)) }

func (v *view) hasLeader() bool { return v.leader != nil }
func (v *view) hasVoters() bool { return len(v.voters) > 0 }

// distinct returns the nodes, each once, although some may have several addresses. From level 2 on it
// leaves out addresses at which no node has ever answered, because the topology names all nodes.
func (v *view) distinct() []*node {
	isAlias := func(n *node) bool {
		if n.name() == "" {
			return v.configuration.Topology.HasID() || n.peer().Hearsay
		}
		return v.find(n.name()) != n
	}
	return slices.DeleteFunc(slices.Clone(v.nodes), isAlias)
}

// peers returns the nodes as package quorum sees them.
func (v *view) peers() []quorum.Peer {
	distinct := v.distinct()
	peers := make([]quorum.Peer, len(distinct))
	for i, n := range distinct {
		peers[i] = n.peer()
	}
	return peers
}

// find returns the node with an ID, or nil.
func (v *view) find(id cluster.NodeID) *node {
	for _, n := range v.nodes {
		if id != "" && n.name() == id {
			return n
		}
	}
	return nil
}

// named returns the nodes with the IDs.
func (v *view) named(ids []cluster.NodeID) []*node {
	nodes := make([]*node, 0, len(ids))
	for _, id := range ids {
		if n := v.find(id); n != nil {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// counts reports whether an answer that came from n, and names a node and its incarnation, counts
// as a voter's.
func (v *view) counts(n *node, id cluster.NodeID, incarnation uint64) bool {
	return n.is(id) && v.incarnations.Counts(id, incarnation)
}

// isInTouch reports whether a majority of the voters answers, and none of it knows later voters.
func (v *view) isInTouch() bool {
	current := 0
	for _, n := range v.voters {
		if peer := n.peer(); peer.Answers && peer.Status.Topology.Index <= v.configuration.Index {
			current++
		}
	}
	return current >= v.majority()
}

// suffrage returns whether a node votes.
func (v *view) suffrage(n *node) cluster.Suffrage {
	for _, member := range v.configuration.Members {
		if member.ID == n.name() {
			return member.Suffrage
		}
	}
	return cluster.None
}
