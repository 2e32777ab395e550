package election

import "github.com/hashicorp/raft"

// Correction: a vote's candidate is written before its term.
//
// Without it:
//  1. A node votes for candidate A in term 2, and later stores entries that A lacks.
//  2. It decides to vote for B in term 4. Raft writes the vote's term, and the node crashes before Raft writes B.
//  3. After the restart, the disk says that the node has voted for A in term 4.
//  4. A asks for its vote in term 4. Raft takes that for a repeated request, and grants it without comparing logs.
//
// In the corrected order, the same crash leaves a vote for B in term 2. That is harmless: Raft has already stored 4
// as the current term, and rejects all requests of term 2.
//
// Library: Raft.persistVote, Raft.requestVote.
// Test: TestCrashGivesNoVoteAway.

// orderedVotes holds back the term of a vote until the candidate is written. Only Raft's main loop writes votes, so
// it needs no lock.
type orderedVotes struct {
	raft.StableStore
	term uint64 // of the vote that is being written
}

func (v *orderedVotes) SetUint64(key []byte, value uint64) error {
	if string(key) == KeyVoteTerm {
		v.term = value
		return nil
	}
	return v.StableStore.SetUint64(key, value)
}

func (v *orderedVotes) Set(key, value []byte) error {
	err := v.StableStore.Set(key, value)
	if err != nil || string(key) != KeyVote {
		return err
	}
	return v.StableStore.SetUint64([]byte(KeyVoteTerm), v.term)
}
