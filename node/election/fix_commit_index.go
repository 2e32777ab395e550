package election

import "github.com/hashicorp/raft"

// Correction: a follower commits only entries that are known to match the leader's.
//
// Without it:
//  1. A follower has entries 11 and 12 from a deposed leader. They were never committed.
//  2. The new leader commits different entries at those indexes.
//  3. It sends a request that ends at entry 10, because the size of a request is limited, with the commit index 12.
//  4. Raft limits the commit index only to the end of the follower's log, and applies the two stale entries.
//
// Library: Raft.appendEntries.
// Test: TestFollowerCommitsOnlyWhatTheLeaderHasMatched.

// limitCommitIndex lowers the commit index of request to the last entry that request covers, as the Raft paper
// requires.
func limitCommitIndex(request *raft.AppendEntriesRequest) {
	request.LeaderCommitIndex = min(request.LeaderCommitIndex, lastIndexOf(request))
}
