package election

import "github.com/hashicorp/raft"

// Correction: a follower does not install a snapshot whose last entry it already has.
//
// Without it:
//  1. A follower has entries up to 5, and entry 5 removes a member.
//  2. The leader, which does not know how far the follower is, sends a snapshot up to entry 4.
//  3. Raft installs the snapshot. That rolls back the configuration and, if entry 5 was applied, the state.
//  4. The leader sends entry 5 again. Raft skips it, because it is in the log, so the member is never removed here.
//
// Removal: fix_stale_log.go relies on this correction when it deletes a log that it cannot read.
//
// Library: Raft.installSnapshot.
// Test: TestSnapshotDoesNotUndoALaterConfiguration.

// skipNeedlessSnapshot reports whether this node already has the last entry of the snapshot in request. If so, it
// acknowledges message, which Raft must not receive.
//
// To find out, it passes Raft a probe: an empty AppendEntries request that follows that entry. If Raft accepts it,
// Raft also commits the log up to there, so the node reaches the snapshot's state from its own entries.
func (in *inbox) skipNeedlessSnapshot(message raft.RPC, request *raft.InstallSnapshotRequest) bool {
	in.settle() // the corrections of the probe depend on the log that earlier messages leave

	probe := &raft.AppendEntriesRequest{
		RPCHeader: request.RPCHeader, Term: request.Term, LeaderCommitIndex: request.LastLogIndex,
		PrevLogEntry: request.LastLogIndex, PrevLogTerm: request.LastLogTerm,
	}
	in.correct(probe)
	answer, ok := in.ask(probe).(*raft.AppendEntriesResponse)
	if !ok || !answer.Success {
		return false
	}

	in.discard(message, &raft.InstallSnapshotResponse{Term: answer.Term, Success: true}, nil)
	return true
}
