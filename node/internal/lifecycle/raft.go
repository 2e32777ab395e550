package lifecycle

import (
	"sync/atomic"

	"dems/cluster"
	"dems/node/election"
)

// Raft holds a node's member of the Raft cluster, which starts later than the parts that ask it. Its methods are
// safe for concurrent use.
type Raft struct {
	phase  *Phase
	member atomic.Pointer[election.Member]
}

// NewRaft returns a Raft that has not started.
func NewRaft(phase *Phase) *Raft { return &Raft{phase: phase} }

// Started takes the member.
func (r *Raft) Started(member *election.Member) { r.member.Store(member) }

// Member returns the member, nil until it has started.
func (r *Raft) Member() *election.Member { return r.member.Load() }

// Running returns the member to ask, or an error if it takes no new work.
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
