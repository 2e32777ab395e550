package election

import (
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// replication is the transport that Raft calls. It wraps raftTransport, and applies the corrections for outgoing
// messages that depend on Raft's state. Its methods for votes are in fix_vote_retries.go.
type replication struct {
	*raftTransport
	raft          *raftHandle
	logger        hclog.Logger
	restoring     *restoringFollowers
	patience      *patience
	commitTimeout time.Duration
	failures      atomic.Uint64 // counts the failed calls of AppendEntries, such as heartbeats, for repetitionFilter

	// keepsRepetitions turns repetitionFilter off. With Settings.PauseTolerance, Raft sends heartbeats less often, and the
	// repetitions fill the gaps. Otherwise a follower that doesn't have the setting yet would keep losing an idle leader.
	keepsRepetitions bool
}

func (r *replication) AppendEntries(id raft.ServerID, target raft.ServerAddress, request *raft.AppendEntriesRequest,
	response *raft.AppendEntriesResponse,
) error {
	if !r.isCurrent(request.Term) {
		return raft.ErrLeadershipLost
	}

	r.restoring.noteEntries(id, request)
	err := r.raftTransport.AppendEntries(id, target, request, response)
	if err != nil {
		r.failures.Add(1)
	}

	// Heartbeats have their own goroutine, whose pauses Raft keeps short.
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

	err := r.restoring.sendSnapshot(id, request.LastLogIndex, func() error {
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

func (r *replication) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	inner, err := r.raftTransport.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	return &replicationPipeline{AppendPipeline: inner, of: r, to: id}, nil
}

// replicationPipeline is the pipeline that Raft calls. Only one goroutine sends on it.
type replicationPipeline struct {
	raft.AppendPipeline
	of          *replication
	to          raft.ServerID
	repetitions repetitionFilter
}

// AppendEntries implements raft.AppendPipeline. It returns no future for a repetition that it drops. Raft takes
// futures only from Consumer, so a dropped request does not count as contact with the follower.
func (p *replicationPipeline) AppendEntries(
	request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
) (raft.AppendFuture, error) {
	if !p.of.isCurrent(request.Term) {
		return nil, raft.ErrLeadershipLost
	}

	p.of.restoring.noteEntries(p.to, request)
	if !p.of.keepsRepetitions && p.repetitions.drops(request, p.of.failures.Load(), p.of.commitTimeout) {
		return nil, nil
	}
	return p.AppendPipeline.AppendEntries(request, response)
}
