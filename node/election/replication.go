package election

import (
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

const (
	// followerProbeInterval is how often the leader tries to reach a follower that does not answer.
	followerProbeInterval = 50 * time.Millisecond
	// repeatInterval is how often a follower that answers its heartbeats is told the same commit again.
	repeatInterval = time.Second
)

// replication is the transport as Raft uses it. It makes three changes for a leader, and patience.go has
// those for a candidate.
//
// Nothing is sent for a term that is over. Raft's goroutine for a follower can outlive the term,
// and would send the entries and snapshots of the next leader under the old term.
//
// A message that fails returns only when the follower answers again. Raft doubles its pause after
// each failure, up to 10 s, and nothing wakes it. A follower that is back would get heartbeats and
// look healthy, but could not take part in a commit.
//
// A pipeline seldom repeats itself. Raft sends the commit index after every CommitTimeout, also if
// nothing has changed. That would be half of the messages of an idle cluster.
type replication struct {
	*raftTransport
	logger        hclog.Logger
	compaction    *compaction
	patience      *patience
	commitTimeout time.Duration
	raft          atomic.Pointer[raft.Raft] // nil until Raft has started
	failures      atomic.Uint64             // of messages outside pipelines, such as heartbeats
}

// isCurrent reports whether this node is still in a term. If so, a request that was made in the
// term holds nothing of a later leader: Raft raises the term before it accepts anything of one.
func (r *replication) isCurrent(term uint64) bool {
	running := r.raft.Load()
	return running != nil && running.CurrentTerm() == term
}

// replicatesTo reports whether this node leads in a term and has a server in its configuration.
// A node that wins an election while Raft shuts down calls itself the leader for ever.
func (r *replication) replicatesTo(id raft.ServerID, term uint64) bool {
	if r.IsShutdown() || !r.isCurrent(term) || r.raft.Load().State() != raft.Leader {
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
	if err != nil {
		r.failures.Add(1)
	}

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
	return &termPipeline{AppendPipeline: inner, of: r, to: id}, nil
}

// termPipeline is a pipeline that sends nothing for a term that is over, and few repetitions. One
// goroutine sends.
type termPipeline struct {
	raft.AppendPipeline
	of *replication
	to raft.ServerID

	told    progress  // by the last request
	toldAt  time.Time // when that was sent
	askedAt time.Time // when Raft last gave a request, sent or not
}

// progress is what a request says about the leader's log.
type progress struct {
	last, committed uint64
	failures        uint64 // after one, the follower may have restarted and forgotten the commit
}

// AppendEntries implements raft.AppendPipeline. It returns no future for a repetition that it drops.
// Raft takes futures only from Consumer, so the request does not count as contact with the follower.
func (p *termPipeline) AppendEntries(
	request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
) (raft.AppendFuture, error) {
	if !p.of.isCurrent(request.Term) {
		return nil, raft.ErrLeadershipLost
	}

	p.of.compaction.noteEntries(p.to, request)
	tells := progress{
		last: request.PrevLogEntry + uint64(len(request.Entries)), committed: request.LeaderCommitIndex,
		failures: p.of.failures.Load(),
	}

	// Only those of Raft's timer are dropped. Before a handover, Raft repeats without a pause until the
	// follower has answered, and would spin.
	byTimer := time.Since(p.askedAt) >= p.of.commitTimeout
	p.askedAt = time.Now()
	if byTimer && len(request.Entries) == 0 && tells == p.told && time.Since(p.toldAt) < repeatInterval {
		return nil, nil
	}

	p.told, p.toldAt = tells, time.Now()
	return p.AppendPipeline.AppendEntries(request, response)
}
