package election

import "github.com/hashicorp/raft"

// Correction: a candidate forgets its last leader before it responds to a pre-vote request.
//
// Without it:
//  1. A TimeoutNow message makes a node campaign, but another node wins the term.
//  2. The winner's heartbeat arrives. Raft records the leader but, because of the TimeoutNow, remains a candidate.
//  3. The leader fails before that campaign times out. Only followers have a heartbeat timeout, so the candidate keeps
//     its record of the leader through all later campaigns.
//  4. It rejects all pre-vote requests because it "has a leader". If its own log is too old to win, and its vote is
//     needed, no leader is ever elected.
//
// Library: Raft.appendEntries, Raft.runCandidate, Raft.requestPreVote.
// Test: TestMisledCandidateVotes.

// forgetStaleLeader clears Raft's record of the leader if this node is a candidate. It passes Raft a TimeoutNow
// message, which has that effect on a node that is already campaigning.
func (in *inbox) forgetStaleLeader() {
	if leader, _ := in.raft.LeaderWithID(); leader != "" && in.raft.State() == raft.Candidate {
		in.send(campaignMessage(raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}))
	}
}
