package node

import (
	"errors"

	"dems/node/internal/lifecycle"
	"dems/node/internal/membership"
	"dems/node/internal/state"
)

var (
	// ErrAdmitted is the error of Run when a running cluster has admitted the node. The data folder
	// now has the cluster's ID and cities. The caller opens the node again.
	ErrAdmitted = lifecycle.ErrAdmitted

	// ErrRemoved is the error of Run and of Open when an operator has removed the node for good. Its
	// data folder stays as it is.
	ErrRemoved = lifecycle.ErrRemoved

	// ErrLostData means that this node has been a member before and lost what it knew.
	ErrLostData = membership.ErrLostData

	// ErrBug is the error of Run when an entry has failed, or when work hangs that blocks the state. The node may have
	// left goroutines and open files behind, so the process has to end. It is the error of Open for a snapshot that is
	// whole and breaks an invariant. Every node may have the same, so the data folder must be kept.
	ErrBug = state.ErrBug

	// ErrStuck comes with ErrBug when the node has stopped in order, and will not try the entry again. The caller opens
	// the node again, which then reports the problem.
	ErrStuck = state.ErrStuck

	// ErrKilled is the error of Run after Kill.
	ErrKilled = errors.New("killed")
)
