package election

import "github.com/hashicorp/raft"

// Guard protects a node's committed entries. Raft trusts every leader to have them, which is false if
// data folders have returned from an earlier moment.
type Guard interface {
	// Apart returns an error while the node must take no part in Raft.
	Apart() error
	// CheckEntries and CheckSnapshot return an error if the request of a leader whose term is not over
	// contradicts committed entries. Raft does not get it then. Applied is the last index that Raft has
	// passed on as committed.
	CheckEntries(request *raft.AppendEntriesRequest, applied uint64) error
	CheckSnapshot(request *raft.InstallSnapshotRequest, applied uint64) error
}

// guarding is a Guard that may be nil.
type guarding struct{ Guard }

func (g guarding) apart() error {
	if g.Guard == nil {
		return nil
	}
	return g.Apart()
}

// candidateGuard is a Guard that also judges a candidate, which may be this node, by the end of its log.
type candidateGuard interface {
	CheckCandidate(term, index uint64) error
}

// checkCandidate returns an error for a request for votes that must be neither sent nor granted.
func (g guarding) checkCandidate(term, index uint64) error {
	if guard, ok := g.Guard.(candidateGuard); ok {
		if err := guard.CheckCandidate(term, index); err != nil {
			return err
		}
	}
	return g.apart()
}

// check returns an error for a message that Raft must not get. A deposed leader may lack committed
// entries, and Raft refuses it by its term.
func (g guarding) check(message any, r *raft.Raft) error {
	if g.Guard == nil {
		return nil
	}
	if err := g.Apart(); err != nil {
		return err
	}

	switch request := message.(type) {
	case *raft.AppendEntriesRequest:
		if request.Term >= r.CurrentTerm() {
			return g.CheckEntries(request, r.AppliedIndex())
		}
	case *raft.RequestVoteRequest:
		return g.checkCandidate(request.LastLogTerm, request.LastLogIndex)
	case *raft.RequestPreVoteRequest:
		return g.checkCandidate(request.LastLogTerm, request.LastLogIndex)
	case *raft.InstallSnapshotRequest:
		if request.Term >= r.CurrentTerm() {
			return g.CheckSnapshot(request, r.AppliedIndex())
		}
	}
	return nil
}
