package election

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// Correction: the leader resumes replication as soon as an unreachable follower is back.
//
// Without it:
//  1. A follower is down for a while. Raft doubles its pause after each failed request, up to 10 s.
//  2. The follower returns. It receives heartbeats and looks healthy, but nothing interrupts the pause.
//  3. If the other follower fails now, nothing is committed until the pause is over.
//
// The transport therefore returns the error of a failed request only once the follower responds again. Raft then
// counts a single failure, and pauses for 10 ms.
//
// Library: Raft.replicateTo, backoff.
// Test: TestReturningFollowerGetsEntriesPromptly.

// followerProbeInterval is how often the leader tries to reach a follower that does not respond.
const followerProbeInterval = 50 * time.Millisecond

// awaitFollower sends probe, a request without entries, until the follower responds or this node no longer
// replicates to it. A rejection counts as a response.
func (r *replication) awaitFollower(id raft.ServerID, target raft.ServerAddress, probe *raft.AppendEntriesRequest) {
	for r.replicatesTo(id, probe.Term) {
		err := r.raftTransport.AppendEntries(id, target, probe, new(raft.AppendEntriesResponse))
		if err == nil {
			return
		}

		r.logger.Error("failed to appendEntries to", "peer", id, "error", err) // the logger drops repeats
		time.Sleep(followerProbeInterval)
	}
}

// replicatesTo reports whether this node is the leader of term, and has the server id in its configuration.
func (r *replication) replicatesTo(id raft.ServerID, term uint64) bool {
	// Raft's state alone does not show a shutdown: a node that wins an election while it shuts down stays in
	// the leader state permanently.
	if r.IsShutdown() || !r.isCurrent(term) || r.raft.get().State() != raft.Leader {
		return false
	}

	servers := r.raft.get().GetConfiguration().Configuration().Servers
	return slices.ContainsFunc(servers, func(server raft.Server) bool { return server.ID == id })
}
