package node

import (
	"context"

	"dems/cluster"
	"dems/internal/lineage"
	"dems/node/internal/directory"
	"dems/node/internal/lifecycle"
	"dems/node/internal/state"
	"dems/quorum"
)

// guarded implements rollback.Node. It gives the rollback.Guard, which detects data directories that were rolled back
// to an older copy, what it needs from the node's other components.
type guarded struct {
	state *state.State
	raft  *lifecycle.Raft
	peers *directory.Directory
}

func (g guarded) Voters() quorum.Voters               { return g.state.Voters() }
func (g guarded) Leader() cluster.NodeID              { return g.raft.Member().Leader() }
func (g guarded) Term() uint64                        { return g.raft.Member().Term() }
func (g guarded) Peer(id cluster.NodeID) lineage.Peer { return g.peers.LineagePeer(id) }

// IsConfirmed reports whether a majority of the voters had the same state as this node has now, at the same index.
func (g guarded) IsConfirmed(ctx context.Context) bool { return g.state.IsConfirmed(ctx, g.peers) }

// executor implements election.Executor. It lets package election see whether the node is making progress in applying
// entries.
type executor struct {
	applier *state.Applier
	peers   *directory.Directory
}

// Applying returns the index of the entry that the node is applying or is stuck at, or 0.
func (e executor) Applying() uint64 { return e.applier.Applying() }

// Stuck returns an error if the node accepts no more entries, because it cannot get past one.
func (e executor) Stuck() error { return e.applier.Stuck() }

// IsOutrun reports whether a majority of the voters, not counting this node, has applied the entry at index.
func (e executor) IsOutrun(ctx context.Context, index uint64) bool {
	return e.applier.State.IsOutrun(ctx, e.peers, index)
}
