package election

import (
	"context"
	"log/slog"

	"dems/cluster"
	"dems/internal/wait"
	"dems/node/internal/peers"

	"github.com/hashicorp/raft"
)

// Peer is another node, which can be asked whether it agrees that the leader is gone.
type Peer interface {
	Suspect(ctx context.Context, s cluster.Suspicion) (cluster.Opinion, error)
}

// Log is the part of Raft that is on the disk: entries, the term, and votes.
type Log interface {
	raft.LogStore
	raft.StableStore
}

// Config is the configuration of a Member. Its functions connect the member with its node.
type Config struct {
	Settings
	Node      cluster.Incarnation
	Peers     map[cluster.NodeID]Peer // every other node
	Directory cluster.Directory       // if it is not nil, it is used instead of Peers
	MaxCalls  int                     // how many proposals, barriers and changes may wait for Raft at a time
	Logger    *slog.Logger
	Work      context.Context // is canceled when the node begins to stop
	Guard     Guard           // may be nil
	IsDiskLow func() bool     // reports whether the disk is nearly full; may be nil
	Executor  Executor        // may be nil
	Judge     Judge           // may be nil

	Applied     wait.Signal                                   // is set whenever this node has applied entries
	IsConvicted func(cluster.NodeID) bool                     // convicted nodes are avoided as candidates
	Leads       func(term uint64)                             // is called when this node has become the leader
	Replaces    func(silent cluster.Incarnation, term uint64) // is called when this node replaces a silent leader
}

func (c *Config) peers() peers.Set[Peer] {
	return peers.Set[Peer]{Directory: c.Directory, Fixed: c.Peers}
}

func (c *Config) isDiskLow() bool { return c.IsDiskLow != nil && c.IsDiskLow() }

// header returns the header for a Raft message that this package builds itself.
func (c *Config) header() raft.RPCHeader {
	return raft.RPCHeader{
		ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(ServerID(c.Node)), Addr: []byte(c.Node.Node),
	}
}
