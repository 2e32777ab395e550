package election

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"
)

// Correction: a deposed leader sends no entries or snapshots under its old term.
//
// Without it:
//  1. The leader of term 2 cannot replicate to a follower. Raft's goroutine for that follower sleeps before a retry.
//  2. The leader is deposed, and stores entries or a snapshot from the leader of term 3.
//  3. The goroutine wakes up, reads the new data, and sends it in a request of term 2.
//  4. The follower, which is still in term 2, stores data of a term that it does not know.
//
// The sender prevents step 3. The receiver also prevents step 4, so that its log does not depend on every sender.
//
// Library: Raft.replicateTo, Raft.sendLatestSnapshot; Raft.appendEntries and Raft.installSnapshot on the receiver.
// Test: TestDeposedLeaderSendsNothing, TestFollowerRefusesDataOfALaterTerm.

// isCurrent reports whether this node is still in term. If so, a request that Raft has built for term contains no
// data from a later leader, because Raft raises its term before it accepts any.
func (r *replication) isCurrent(term uint64) bool {
	running := r.raft.get()
	return running != nil && running.CurrentTerm() == term
}

var errLaterTerm = errors.New("the data is of a later term than its sender, who no longer leads")

// isAheadOfSender reports whether command is a request with data of a later term than the request's own.
func isAheadOfSender(command any) bool {
	switch request := command.(type) {
	case *raft.AppendEntriesRequest:
		return slices.ContainsFunc(request.Entries, func(entry *raft.Log) bool { return entry.Term > request.Term })
	case *raft.InstallSnapshotRequest:
		return request.LastLogTerm > request.Term
	}
	return false
}
