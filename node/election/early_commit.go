package election

import (
	"dems/cluster"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// earlyCommit lets a follower commit entries as soon as it has stored them, if it and the leader are
// a majority of the voters. The leader has stored them before it sent them, so they are committed at
// that moment. The leader would report that a round trip later.
//
// docs/internals/decisions/commits.md has the argument for each condition.
// Only the inbox's goroutine uses an earlyCommit.
type earlyCommit struct {
	raft *raft.Raft
	self cluster.Incarnation

	// awaited is the highest index at which the log may have an entry that only a leader can declare
	// committed. Nothing is committed early until that index is applied. It never falls: if the entry
	// is replaced, the wait merely lasts until the log has grown that far.
	awaited uint64
}

// newEarlyCommit must be called before Raft gets its first message.
func newEarlyCommit(r *raft.Raft, self cluster.Incarnation) *earlyCommit {
	return &earlyCommit{raft: r, self: self, awaited: r.LastIndex()} // the entries on the disk may be of any kind
}

// extend raises the commit index of a request to its last entry, if that is safe. It has to see every
// request before Raft does. Raft reads the commit index only after it has accepted the term and the
// previous entry, and has stored the entries.
func (e *earlyCommit) extend(request *raft.AppendEntriesRequest) {
	if len(request.Entries) == 0 {
		return
	}

	for _, entry := range request.Entries {
		if awaitsLeader(entry) {
			e.awaited = max(e.awaited, entry.Index)
		}
	}

	// An entry of a former term can be replaced even when a majority has stored it.
	last := request.Entries[len(request.Entries)-1]
	if last.Term != request.Term {
		return
	}

	// Raft may still be working on the request before this one. It changes its configuration before
	// its applied index, so the index is read first.
	if e.raft.AppliedIndex() >= e.awaited && e.isMajorityWith(request.ID) {
		request.LeaderCommitIndex = last.Index
	}
}

// awaitsLeader reports whether an entry, and all that follow it, wait until a leader declares it
// committed.
func awaitsLeader(entry *raft.Log) bool {
	switch entry.Type {
	case raft.LogNoop: // it begins a term, and may replace a configuration that was never committed
		return true
	case raft.LogCommand:
		return !concernsOnlySeats(entry.Data)
	case raft.LogConfiguration:
		return true
	}
	return true // a barrier gains nothing: it serves the leader alone
}

// concernsOnlySeats reports whether an entry is a batch or a time entry. Other kinds can end
// the connection on which the leader would learn that they are committed, as its revocation does.
func concernsOnlySeats(data []byte) bool {
	entry := cluster.Unstamped(data)
	if len(entry) < 2 {
		return false
	}

	kind := cluster.EntryKind(entry[1]) // it follows the version
	return kind == cluster.BatchEntry || kind == cluster.TimeEntry
}

// isMajorityWith reports whether this node and a leader are voters, and a majority of them.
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
