package members

import (
	"context"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/stored/logfile"
	"dems/internal/wait"
	"dems/quorum"
)

// Client is a front end's connection to a node. transport.Replica implements it.
type Client interface {
	cluster.Replica
	logfile.Source
	io.Closer
	// Expect makes the node reject all later calls unless it belongs to the cluster id.
	Expect(id cluster.ID)
	// Redial drops the connection, so that the next call opens a new one.
	Redial()
	// RoundTrip returns the time in which the node last acknowledged a packet, if that is known.
	RoundTrip() (roundTrip time.Duration, isKnown bool)
}

// Node is the front end's connection to one address, and what it knows about the node there. A node with several
// addresses has several Nodes.
type Node struct {
	Address    string
	Replica    Client
	pollNow    wait.Signal                    // triggers an early poll
	dropped    atomic.Bool                    // the connection is closed, and later views omit this Node
	isTooOld   atomic.Bool                    // the last poll has failed with cluster.ErrTooOld
	answeredBy cluster.NodeID                 // the other node that responded to the last poll, or ""; Tracker.mu guards it
	id         atomic.Pointer[cluster.NodeID] // see Name
	health     atomic.Pointer[cluster.Health] // see LastHealth
	silence    condition.Condition            // logs that the node does not respond to polls

	mu     sync.Mutex
	last   quorum.Peer // what polls and proposals have shown; Peer fills in the ID
	lostAt time.Time   // when a poll last failed after one that had succeeded
}

// NewNode returns a node whose ID is not known yet.
func NewNode(address string, client Client) *Node {
	return &Node{
		Address: address, Replica: client, pollNow: wait.NewSignal(), silence: condition.Condition{Grace: silenceGrace},
	}
}

// Identify sets the node's ID, unless it has one.
func (n *Node) Identify(id cluster.NodeID) { n.id.CompareAndSwap(nil, &id) }

// IsDropped reports whether the connection to n has been closed permanently.
func (n *Node) IsDropped() bool { return n.dropped.Load() }

// Name returns the node's ID. It is "" until the node has responded, or a configuration has listed its address. It
// never changes after that.
func (n *Node) Name() cluster.NodeID {
	if id := n.id.Load(); id != nil {
		return *id
	}
	return ""
}

// Is reports whether id is the node's ID. Nodes prove their IDs with certificates, so a response with another ID comes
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

// MayBeRunning reports whether the node responds to polls, or fell silent so recently that it may only have paused.
func (n *Node) MayBeRunning() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.last.Answers || time.Since(n.lostAt) < NodeTimeout
}

// Incarnation returns the incarnation in the node's last status.
func (n *Node) Incarnation() cluster.Incarnation {
	peer := n.Peer()
	return cluster.Incarnation{Node: peer.ID, Number: peer.Status.Incarnation}
}

// Learn calls change, with the lock held, to update what Peer returns.
func (n *Node) Learn(change func(peer *quorum.Peer)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change(&n.last)
}

// View is the cluster as the front end knows it. It never changes; a new view replaces it.
type View struct {
	Nodes         []*Node              // all addresses that are polled; see Distinct
	Configuration quorum.Configuration // has no members until a majority has reported them
	Cities        dems.Cities          // from the topology; nil while there is none
	Voters        []*Node              // empty until a majority has reported the members
	Incarnations  quorum.Voters        // the ID and current incarnation of each voter; only their results count
	Leader        *Node                // nil: unknown
	Term          uint64               // the leader's Raft term
	LeaderChanges uint64               // how often Leader or Term has changed, which includes every restart of the cluster
	Short         string               // what a majority is nearly out of: "disk", "memory", cluster.LogDisk or ""
	Replaced      chan struct{}        // closed when another view replaces this one
}

// AwaitChange waits until another view replaces this one, for at most RefreshInterval.
func (v *View) AwaitChange(ctx context.Context) { wait.Signal(v.Replaced).Wait(ctx, RefreshInterval) }

// Majority returns how many voters make a majority.
func (v *View) Majority() int { return quorum.Majority(len(v.Voters)) }

// HasLeader reports whether a leader is known.
func (v *View) HasLeader() bool { return v.Leader != nil }

// HasVoters reports whether a majority has reported the voters.
func (v *View) HasVoters() bool { return len(v.Voters) > 0 }

// Distinct returns one Node for each node, although some nodes may have several addresses.
//
// It omits an address whose node is still unknown, because with a topology, every node already has a Node with its ID.
// The exception is a cluster that has no topology yet. There, such an address is included if it comes from
// Config.Nodes, and not from another node (Hearsay).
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

// Find returns the node id, or nil if v has none.
func (v *View) Find(id cluster.NodeID) *Node {
	for _, n := range v.Nodes {
		if id != "" && n.Name() == id {
			return n
		}
	}
	return nil
}

// Named returns the nodes with the given ids. It skips those that v does not have.
func (v *View) Named(ids []cluster.NodeID) []*Node {
	nodes := make([]*Node, 0, len(ids))
	for _, id := range ids {
		if n := v.Find(id); n != nil {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// Counts reports whether a response counts as that of a voter. The response came over the connection n, and claims to
// be from the given incarnation of the node id.
func (v *View) Counts(n *Node, id cluster.NodeID, incarnation uint64) bool {
	return n.Is(id) && v.Incarnations.Counts(id, incarnation)
}

// IsInTouch reports whether a majority of the voters responds to polls. A voter that reports a newer topology does not
// count, because the voters of v may then be outdated.
func (v *View) IsInTouch() bool {
	current := 0
	for _, n := range v.Voters {
		if peer := n.Peer(); peer.Answers && peer.Status.Topology.Index <= v.Configuration.Index {
			current++
		}
	}
	return current >= v.Majority()
}

// Suffrage returns whether n is a voter, a nonvoter or not a member.
func (v *View) Suffrage(n *Node) cluster.Suffrage {
	for _, member := range v.Configuration.Members {
		if member.ID == n.Name() {
			return member.Suffrage
		}
	}
	return cluster.None
}

// MostReport reports whether a majority of the voters responds, is ready, and has a status that satisfies condition.
func (v *View) MostReport(condition func(*cluster.NodeStatus) bool) bool {
	count := 0
	for _, n := range v.Voters {
		if peer := n.Peer(); peer.Answers && peer.Status.Ready && condition(&peer.Status) {
			count++
		}
	}
	return count >= v.Majority()
}

// LastHealth returns the health report that AskStatusAndHealth last fetched from n, or nil.
func (n *Node) LastHealth() *cluster.Health { return n.health.Load() }
