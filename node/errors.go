package node

import (
	"errors"

	"dems/node/internal/lifecycle"
	"dems/node/internal/membership"
	"dems/node/internal/state"
)

var (
	// ErrAdmitted is returned by Run when an empty node has been added to a running cluster. The data directory now has
	// that cluster's ID and cities, and the caller must open the node again to use them.
	ErrAdmitted = lifecycle.ErrAdmitted

	// ErrRemoved is returned by Run and Open when an operator has permanently removed the node. Its data directory is
	// left unchanged.
	ErrRemoved = lifecycle.ErrRemoved

	// ErrLostData means that the cluster knows this node as a member, but the node has lost its data.
	ErrLostData = membership.ErrLostData

	// ErrOlderPeer is returned by Open and Run when the cluster is below cluster.Floor, and another node runs an older
	// version.
	ErrOlderPeer = membership.ErrOlderPeer

	// ErrBug is returned by Run when applying an entry has failed, or when a goroutine hangs while it holds the state's
	// lock. The node may have left goroutines and open files behind, so the process must exit.
	//
	// Open returns ErrBug if a Raft snapshot is undamaged, but its state violates an invariant. All nodes may have the
	// same state, so the data directory must be kept.
	ErrBug = state.ErrBug

	// ErrStuck accompanies ErrBug when the node has shut down cleanly, and won't try the failing entry again. Instead
	// of exiting, the caller opens the node again, which then reports the problem "stuck".
	ErrStuck = state.ErrStuck

	// ErrKilled is returned by Run after Kill.
	ErrKilled = errors.New("killed")
)
