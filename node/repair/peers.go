package repair

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/node/internal/peers"
	"dems/quorum"
)

const (
	// askTimeout limits the time for one proposal.
	askTimeout = 2 * time.Second
	// statusTimeout limits the time for asking the peers for their status or health.
	statusTimeout = 300 * time.Millisecond
)

var errNotConfigured = errors.New("the member is not among this node's peers: start every node with the same --peers")

// peer returns the node id, which may be this node. It returns nil if id is not a known peer.
func (m *Manager) peer(id cluster.NodeID) Peer {
	if id == m.config.ID {
		return m.config.Node
	}
	return m.peers().Get(id)
}

// peersOf returns a Peer for each of nodes, and skips unknown ones.
func (m *Manager) peersOf(nodes []cluster.Incarnation) (known []Peer) {
	for _, node := range nodes {
		if peer := m.peer(node.Node); peer != nil {
			known = append(known, peer)
		}
	}
	return known
}

func (m *Manager) peers() peers.Set[Peer] {
	return peers.Set[Peer]{Directory: m.config.Directory, Fixed: m.config.Peers}
}

// electorate returns the nodes whose majority decides whether this incarnation was removed, including this node. This
// node may have missed membership changes, so it uses the newest topology that statuses confirm.
func (m *Manager) electorate(statuses map[cluster.NodeID]cluster.NodeStatus) []cluster.NodeID {
	var topology cluster.Topology
	if m.config.Directory != nil {
		topology = quorum.Confirmed(m.config.Directory.Topology(), statuses)
	}
	return quorum.Electorate(m.config.ID, m.peers().IDs(), &topology)
}

// statuses asks all other nodes for their status in parallel, and returns the statuses of those that respond in time.
func (m *Manager) statuses(ctx context.Context) map[cluster.NodeID]cluster.NodeStatus {
	statuses, _ := m.poll(ctx)
	return statuses
}

// poll is like statuses, but also returns an error for each peer that has not returned its status.
func (m *Manager) poll(ctx context.Context) (statuses map[cluster.NodeID]cluster.NodeStatus, failures map[cluster.NodeID]error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()

	type answer struct {
		status cluster.NodeStatus
		err    error
	}
	statusOf := func(ctx context.Context, id cluster.NodeID) answer {
		peer := m.peer(id)
		if peer == nil {
			return answer{err: errNotConfigured}
		}
		status, err := peer.Status(ctx)
		return answer{status, err}
	}

	statuses = make(map[cluster.NodeID]cluster.NodeStatus)
	failures = make(map[cluster.NodeID]error)
	for id, got := range ask.All(ctx, m.peers().IDs(), statusOf) {
		switch {
		case got.status.ID == id:
			statuses[id] = got.status
		case got.err != nil:
			failures[id] = ask.Cause(got.err)
		default:
			failures[id] = fmt.Errorf("%s responds at its address", got.status.ID)
		}
	}
	return statuses, failures
}

// propose sends entry, which is a verdict, to the leader. If the state machine rejects the entry, the error is a
// cluster.BadRequest. After any other error, the entry may or may not be in the log.
func (m *Manager) propose(ctx context.Context, entry cluster.Entry) error {
	leader := m.peer(m.config.Node.Leader())
	if leader == nil {
		return cluster.NewReplicaError(cluster.NotLeader, cluster.ErrNoLeader)
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	encoded := cluster.AppendEntry(nil, &entry)
	if m.config.ProposeToLeader != nil && !m.config.Node.IsLeader() {
		return m.config.ProposeToLeader(ctx, encoded)
	}
	_, err := leader.Propose(ctx, encoded)
	return err
}

// record appends entry, which is an incident or a replacement, to the log. It fails unless this node is the leader,
// because a leader doesn't accept these kinds of entry from other nodes.
func (m *Manager) record(ctx context.Context, entry cluster.Entry) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	_, err := m.config.Node.Propose(ctx, cluster.AppendEntry(nil, &entry))
	return err
}
