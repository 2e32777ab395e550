package election

import "github.com/hashicorp/raft"

// Guard protects a node's committed entries. Raft trusts every leader to have them, which is false if data directories
// were rolled back to an earlier state.
type Guard interface {
	// Apart returns an error while the node must take no part in Raft, because a majority has a different history.
	Apart() error
	// CheckEntries and CheckSnapshot return an error if request, which is of this node's term or a later one,
	// contradicts committed entries. Raft then does not receive it. applied is the last index that Raft has
	// passed to the state machine.
	CheckEntries(request *raft.AppendEntriesRequest, applied uint64) error
	CheckSnapshot(request *raft.InstallSnapshotRequest, applied uint64) error
	// CheckCandidate checks a candidate, which may be this node, by the term and index of its last entry.
	CheckCandidate(term, index uint64) error
}

// guarding wraps a Guard that may be nil, in which case it allows everything.
type guarding struct{ Guard }

func (g guarding) apart() error {
	if g.Guard == nil {
		return nil
	}
	return g.Apart()
}

// checkCandidate returns an error if a candidate whose log ends at term and index must neither ask for votes nor
// receive this node's.
func (g guarding) checkCandidate(term, index uint64) error {
	if g.Guard == nil {
		return nil
	}
	if err := g.CheckCandidate(term, index); err != nil {
		return err
	}
	return g.Apart()
}

// check returns an error if r must not receive message. Requests of an earlier term are not checked: a deposed leader
// may lack committed entries for ordinary reasons, and Raft rejects it anyway.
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
