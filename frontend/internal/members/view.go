package members

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"dems"
	"dems/cluster"
	"dems/internal/peer/replica"
	"dems/internal/program/condition"
	"dems/internal/wait"
	"dems/quorum"
)

// Node is one node as this front end knows it.
type Node struct {
	Address    string
	Replica    replica.Full
	pollNow    wait.Signal
	dropped    atomic.Bool    // no later view has it
	answeredBy cluster.NodeID // answered the last poll in its place; Tracker.mu guards it
	id         atomic.Pointer[cluster.NodeID]
	health     atomic.Pointer[cluster.Health] // its last report; nil: none
	silence    condition.Condition            // it does not answer polls

	mu   sync.Mutex
	last quorum.Peer // what polls and proposals have shown; its ID is not used
}

// NewNode returns a node whose ID is not known yet.
func NewNode(address string, r cluster.Replica) *Node {
	return &Node{
		Address: address, Replica: replica.Complete(r), pollNow: wait.NewSignal(), silence: condition.Condition{Grace: silenceGrace},
	}
}

// Identify sets the node's ID, unless it has one.
func (n *Node) Identify(id cluster.NodeID) { n.id.CompareAndSwap(nil, &id) }

// IsDropped reports whether the node's connection is closed for good.
func (n *Node) IsDropped() bool { return n.dropped.Load() }

// Name returns the node's ID. It is "" until the node has answered or a configuration has named its
// address, and never changes after that.
func (n *Node) Name() cluster.NodeID {
	if id := n.id.Load(); id != nil {
		return *id
	}
	return ""
}

// Is reports whether id is the node's ID. Nodes prove their IDs, so an answer with another ID comes
// from another node at the same address. It must not count as this node's.
func (n *Node) Is(id cluster.NodeID) bool { return id == n.Name() }

// Peer returns the node as package quorum sees it.
func (n *Node) Peer() quorum.Peer {
	n.mu.Lock()
	defer n.mu.Unlock()
	peer := n.last
	peer.ID = n.Name()
	return peer
}

// Learn changes what is known of the node.
func (n *Node) Learn(change func(peer *quorum.Peer)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change(&n.last)
}

// View is the cluster as the front end knows it. It never changes; a new view replaces it.
type View struct {
	Nodes         []*Node
	Configuration quorum.Configuration // has no members until a majority has reported them
	Cities        dems.Cities          // of its topology; nil at level 1
	Voters        []*Node
	Incarnations  quorum.Voters // the voters and the incarnations whose answers count
	Leader        *Node         // nil: unknown
	Term          uint64
	Short         string        // what a majority has nearly used up, disk or memory, or ""
	Replaced      chan struct{} // closed when another view replaces this one
}

// AwaitChange waits until another view replaces this one, for at most RefreshInterval.
func (v *View) AwaitChange(ctx context.Context) { wait.Signal(v.Replaced).Wait(ctx, RefreshInterval) }

// Majority returns how many equal answers decide.
func (v *View) Majority() int { return quorum.Majority(len(v.Voters)) }

// HasLeader reports whether a leader is known.
func (v *View) HasLeader() bool { return v.Leader != nil }

// HasVoters reports whether a majority has reported the voters.
func (v *View) HasVoters() bool { return len(v.Voters) > 0 }

// Distinct returns the nodes, each once, although some may have several addresses. From level 2 on it
// leaves out addresses at which no node has ever answered, because the topology names all nodes.
func (v *View) Distinct() []*Node {
	isAlias := func(n *Node) bool {
		if n.Name() == "" {
			return v.Configuration.Topology.HasID() || n.Peer().Hearsay
		}
		return v.Find(n.Name()) != n
	}
	return slices.DeleteFunc(slices.Clone(v.Nodes), isAlias)
}

// Peers returns the nodes as package quorum sees them.
func (v *View) Peers() []quorum.Peer {
	distinct := v.Distinct()
	peers := make([]quorum.Peer, len(distinct))
	for i, n := range distinct {
		peers[i] = n.Peer()
	}
	return peers
}

// Find returns the node with an ID, or nil.
func (v *View) Find(id cluster.NodeID) *Node {
	for _, n := range v.Nodes {
		if id != "" && n.Name() == id {
			return n
		}
	}
	return nil
}

// Named returns the nodes with the IDs.
func (v *View) Named(ids []cluster.NodeID) []*Node {
	nodes := make([]*Node, 0, len(ids))
	for _, id := range ids {
		if n := v.Find(id); n != nil {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// Counts reports whether an answer that came from n, and names a node and its incarnation, counts
// as a voter's.
func (v *View) Counts(n *Node, id cluster.NodeID, incarnation uint64) bool {
	return n.Is(id) && v.Incarnations.Counts(id, incarnation)
}

// IsInTouch reports whether a majority of the voters answers, and none of it knows later voters.
func (v *View) IsInTouch() bool {
	current := 0
	for _, n := range v.Voters {
		if peer := n.Peer(); peer.Answers && peer.Status.Topology.Index <= v.Configuration.Index {
			current++
		}
	}
	return current >= v.Majority()
}

// Suffrage returns whether a node votes.
func (v *View) Suffrage(n *Node) cluster.Suffrage {
	for _, member := range v.Configuration.Members {
		if member.ID == n.Name() {
			return member.Suffrage
		}
	}
	return cluster.None
}

// Level returns the level that a majority has reported.
func (v *View) Level() cluster.Level { return max(v.Configuration.Topology.Level, cluster.Level1) }

// MostReport reports whether a majority of the voters is ready, and has a status that meets a condition.
func (v *View) MostReport(condition func(*cluster.NodeStatus) bool) bool {
	count := 0
	for _, n := range v.Voters {
		if peer := n.Peer(); peer.Answers && peer.Status.Ready && condition(&peer.Status) {
			count++
		}
	}
	return count >= v.Majority()
}

// LastHealth returns the node's last report of its health, or nil.
func (n *Node) LastHealth() *cluster.Health { return n.health.Load() }
