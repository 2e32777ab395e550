package election

import (
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// followerProbeInterval is how often the leader tries to reach a follower that does not answer.
const followerProbeInterval = 50 * time.Millisecond

// replication is the transport as a leader uses it. It makes two changes.
//
// Nothing is sent for a term that is over. Raft's goroutine for a follower can outlive the term,
// and would send the entries and snapshots of the next leader under the old term.
//
// A message that fails returns only when the follower answers again. Raft doubles its pause after
// each failure, up to 10 s, and nothing wakes it. A follower that is back would get heartbeats and
// look healthy, but could not take part in a commit.
type replication struct {
	*raftTransport
	logger     hclog.Logger
	compaction *compaction
	raft       atomic.Pointer[raft.Raft] // nil until Raft has started
}

// isCurrent reports whether this node is still in a term. If so, a request that was made in the
// term holds nothing of a later leader: Raft raises the term before it accepts anything of one.
func (r *replication) isCurrent(term uint64) bool {
	running := r.raft.Load()
	return running != nil && running.CurrentTerm() == term
}

// replicatesTo reports whether this node leads in a term and has a server in its configuration.
func (r *replication) replicatesTo(id raft.ServerID, term uint64) bool {
	if !r.isCurrent(term) || r.raft.Load().State() != raft.Leader {
		return false
	}

	servers := r.raft.Load().GetConfiguration().Configuration().Servers
	return slices.ContainsFunc(servers, func(server raft.Server) bool { return server.ID == id })
}

func (r *replication) AppendEntries(id raft.ServerID, target raft.ServerAddress, request *raft.AppendEntriesRequest,
	response *raft.AppendEntriesResponse,
) error {
	if !r.isCurrent(request.Term) {
		return raft.ErrLeadershipLost
	}

	r.compaction.noteEntries(id, request)
	err := r.raftTransport.AppendEntries(id, target, request, response)
	isHeartbeat := request.PrevLogEntry == 0 && len(request.Entries) == 0
	if err != nil && !isHeartbeat {
		r.awaitFollower(id, target, &raft.AppendEntriesRequest{
			RPCHeader: request.RPCHeader, Term: request.Term,
			PrevLogEntry: request.PrevLogEntry, PrevLogTerm: request.PrevLogTerm,
		})
	}
	return err
}

func (r *replication) InstallSnapshot(id raft.ServerID, target raft.ServerAddress,
	request *raft.InstallSnapshotRequest, response *raft.InstallSnapshotResponse, snapshot io.Reader,
) error {
	if !r.isCurrent(request.Term) {
		return raft.ErrLeadershipLost
	}

	err := r.compaction.sendSnapshot(id, request.LastLogIndex, func() error {
		return r.raftTransport.InstallSnapshot(id, target, request, response, snapshot)
	})
	if err != nil {
		r.awaitFollower(id, target, &raft.AppendEntriesRequest{
			RPCHeader: request.RPCHeader, Term: request.Term,
			PrevLogEntry: request.LastLogIndex, PrevLogTerm: request.LastLogTerm,
		})
	}
	return err
}

// awaitFollower sends a request without entries until the follower answers, or this node no longer
// replicates to it. A refusal is an answer.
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

func (r *replication) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	inner, err := r.raftTransport.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	return termPipeline{inner, r, id}, nil
}

// termPipeline is a pipeline that sends nothing for a term that is over.
type termPipeline struct {
	raft.AppendPipeline
	of *replication
	to raft.ServerID
}

func (p termPipeline) AppendEntries(
	request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
) (raft.AppendFuture, error) {
	if !p.of.isCurrent(request.Term) {
		return nil, raft.ErrLeadershipLost
	}

	p.of.compaction.noteEntries(p.to, request)
	return p.AppendPipeline.AppendEntries(request, response)
}
