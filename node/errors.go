package node

import (
	"errors"

	"dems/node/internal/lifecycle"
	"dems/node/internal/membership"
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

	// ErrKilled is the error of Run after Kill.
	ErrKilled = errors.New("killed")
)
