package election

import (
	"dems/cluster"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// earlyCommit lets a follower commit entries as soon as it has stored them, if it and the leader are a majority of the
// voters. The leader has stored them before it sent them, so they are committed at that moment. The leader would
// report that only a round trip later.
//
// This relies on the order of the leader's writes. Raft sends entries up to its last index, which Raft.dispatchLogs
// raises only after StoreLogs has returned. raft.LogCache writes through, and storage.Log returns only after bbolt has
// synced. TestEarlyCommitNeedsBothDisks checks the library's part. Sending entries to followers before the leader has
// synced them would make the early commit unsafe, and adds no throughput.
//
// docs/internals/decisions/commits.md lists the conditions and proves that they suffice. TestEarlyCommitIsSafe has a
// scenario for each part of them, and TestPlantedEarlyCommits removes each part to check that its scenario fails. The
// condition that no snapshot is being installed is in inbox.deliverSnapshot.
//
// Only the inbox's goroutine uses an earlyCommit.
type earlyCommit struct {
	raft *raft.Raft
	self cluster.Incarnation

	// awaited is the highest index at which the log may have an entry that only a leader can declare
	// committed. Nothing is committed early until that index is applied. It never falls: if the entry
	// is replaced, the wait merely lasts until the log has grown that far.
	awaited uint64
}

// newEarlyCommit must be called before r receives its first message.
func newEarlyCommit(r *raft.Raft, self cluster.Incarnation) *earlyCommit {
	return &earlyCommit{raft: r, self: self, awaited: r.LastIndex()} // the entries on the disk may be of any kind
}

// extend raises the commit index of request to its last entry, if that is safe. It has to see every request before Raft
// does. Raft reads the commit index only after it has accepted the term and the previous entry, and has stored the
// entries, so a rejected request commits nothing.
func (e *earlyCommit) extend(request *raft.AppendEntriesRequest) {
	if len(request.Entries) == 0 {
		return
	}

	for _, entry := range request.Entries {
		if awaitsLeader(entry) {
			e.awaited = max(e.awaited, entry.Index)
		}
	}

	// An entry of an earlier term can be replaced even after a majority has stored it (figure 8 of the Raft paper).
	last := request.Entries[len(request.Entries)-1]
	if last.Term != request.Term {
		return
	}

	// Raft may still be working on the previous request. It updates its configuration before its applied
	// index, so reading the index first ensures that the configuration is at least as new.
	if e.raft.AppliedIndex() >= e.awaited && e.isMajorityWith(request.ID) {
		request.LeaderCommitIndex = last.Index
	}
}

// awaitsLeader reports whether entry, and all entries after it, must wait until a leader declares it committed.
func awaitsLeader(entry *raft.Log) bool {
	switch entry.Type {
	case raft.LogNoop: // it begins a term, and may replace a configuration that was never committed
		return true
	case raft.LogCommand:
		return !concernsOnlySeats(entry.Data)
	case raft.LogConfiguration:
		return true
	}
	return true // only the leader waits for a barrier, so committing it early gains nothing
}

// concernsOnlySeats reports whether data is a batch of commands or a time entry. Applying another kind of entry, such as
// the revocation of the leader's certificate, can close the connection on which the leader would learn that the entry
// is committed.
func concernsOnlySeats(data []byte) bool {
	entry := cluster.Unstamped(data)
	if len(entry) < 2 {
		return false
	}

	kind := cluster.EntryKind(entry[1]) // the first byte is the version
	return kind == cluster.BatchEntry || kind == cluster.TimeEntry
}

// isMajorityWith reports whether this node and the server leaderID are both voters, and together a majority.
func (e *earlyCommit) isMajorityWith(leaderID []byte) bool {
	leader, ok := cluster.ParseIncarnation(string(leaderID))
	if !ok {
		return false
	}

	voters := quorum.VotersOf(Members(e.raft.GetConfiguration().Configuration()))
	selfVotes := voters.Counts(e.self.Node, e.self.Number)
	leaderVotes := voters.Counts(leader.Node, leader.Number)
	areEnough := voters.IsMajority([]cluster.NodeID{e.self.Node, leader.Node})
	return selfVotes && leaderVotes && areEnough
}
