package election

import "github.com/hashicorp/raft"

// Correction: a node may vote for a candidate that is not a voter in the node's own configuration.
//
// Without it:
//  1. The leader adds a voter. One follower misses that entry.
//  2. The leader fails. The new voter has the newest log, and needs the follower's vote for a majority.
//  3. Raft rejects the request, because the candidate is not in the follower's configuration.
//  4. No leader is elected, so the follower never receives the entry.
//
// Library: Raft.requestVote, Raft.requestPreVote.
// Test: TestFollowerVotesForAVoterItDoesNotKnow.

// admitCandidate makes Raft consider a candidate whose log, which ends at lastTerm and lastIndex, is newer than this
// node's. Such a candidate may have become a voter in entries that this node lacks.
//
// It replaces the candidate's ID with that of any known voter. Raft uses the ID only to check membership, and
// records the vote under the candidate's address.
func (in *inbox) admitCandidate(candidate *raft.RPCHeader, lastTerm, lastIndex uint64) {
	if !in.isBehind(lastTerm, lastIndex) {
		return
	}

	for _, server := range in.raft.GetConfiguration().Configuration().Servers {
		if server.Suffrage == raft.Voter {
			candidate.ID = []byte(server.ID)
		}
	}
}

// isBehind reports whether this node's log is older than one that ends at lastTerm and lastIndex.
func (in *inbox) isBehind(lastTerm, lastIndex uint64) bool {
	var own raft.Log
	index := in.raft.LastIndex()
	isLogged := in.log.GetLog(index, &own) == nil

	switch {
	case lastTerm < own.Term:
		return false
	case isLogged && lastTerm > own.Term:
		return true
	}

	// Either the terms are equal, or this node's last entry is in a snapshot. Such an entry is committed, so a
	// newer log has to be longer.
	return lastIndex > index
}
