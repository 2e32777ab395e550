package lifecycle

import (
	"sync/atomic"

	"dems/cluster"
	"dems/node/election"
)

// Raft gives access to the node's Raft instance, an election.Member. The indirection is needed because the components
// that use the instance are created before it starts. Its methods are safe for concurrent use.
type Raft struct {
	phase  *Phase
	member atomic.Pointer[election.Member]
}

// NewRaft returns a Raft that has not started.
func NewRaft(phase *Phase) *Raft { return &Raft{phase: phase} }

// Started records that Raft has started as member.
func (r *Raft) Started(member *election.Member) { r.member.Store(member) }

// Member returns the Raft instance, or nil if it has not started yet.
func (r *Raft) Member() *election.Member { return r.member.Load() }

// Running returns the Raft instance, or an error if the node is still starting, is stopping or has failed.
func (r *Raft) Running() (*election.Member, error) {
	switch member := r.Member(); {
	case r.phase.HasFailed():
		return nil, cluster.ErrFailed
	case r.phase.Work.Err() != nil:
		return nil, cluster.ErrStopping
	case member == nil:
		return nil, cluster.ErrStarting
	default:
		return member, nil
	}
}
