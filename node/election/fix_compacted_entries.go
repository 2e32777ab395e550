package election

import (
	"errors"

	"github.com/hashicorp/raft"
)

// Correction: a follower accepts a request whose previous entry is in the follower's snapshot.
//
// Without it:
//  1. A follower has a snapshot up to entry 6. Its log has only entries 7 and 8.
//  2. The leader sends entries that follow entry 6, for example because it has missed a response.
//  3. Raft looks for entry 6 only in the log, and rejects the request.
//  4. The leader tries ever earlier entries. The log lacks those too, so the follower rejects all of them.
//
// Library: Raft.appendEntries.
// Upstream: https://github.com/hashicorp/raft/issues/205, which is closed although version 1.7.3 has the fault.
// Test: TestFollowerAcceptsEntriesAfterItsSnapshot.

// skipCompactedEntries rewrites request if its previous entry was applied and is no longer in the log. It removes
// the reference to that entry, and all entries that were applied. Applied entries are committed, so every later
// leader has the same ones and there is nothing to compare. Raft still rejects a leader of an earlier term.
func (in *inbox) skipCompactedEntries(request *raft.AppendEntriesRequest) {
	applied := in.raft.AppliedIndex()
	if request.PrevLogEntry > applied || in.knowsTermOf(request.PrevLogEntry) {
		return
	}

	last := lastIndexOf(request)
	request.Entries = request.Entries[min(applied, last)-request.PrevLogEntry:]
	request.PrevLogEntry, request.PrevLogTerm = 0, 0 // index 0 turns Raft's comparison off
	if last <= applied {
		request.LeaderCommitIndex = 0 // the request commits nothing new
	}
}

// knowsTermOf reports whether Raft can look up the term of the entry at index.
func (in *inbox) knowsTermOf(index uint64) bool {
	// No entry has index 0. A request from the start of the log needs the rewriting too, because Raft would look for
	// its compacted entries in the log, and reject it.
	if index == 0 {
		return false
	}
	return index == in.raft.LastIndex() || !errors.Is(in.log.GetLog(index, new(raft.Log)), raft.ErrLogNotFound)
}
