package election

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/wait"

	"github.com/hashicorp/raft"
)

// Raft's timeouts are fixed, and an election is six writes in a row: the candidate's term and the two of
// its vote, and then the same three on a voter. This file gives elections the time that the disks need.

const (
	// electionWrites is how many writes an election has time for: its own, and two that it waits for.
	electionWrites = 8
	// commitWrites is the same for a commit: leader and follower write, and each may wait for a write first.
	commitWrites = 4
	// answerFactor times the time that a voter took is enough for the next election.
	answerFactor = 2
	// loyaltyFactor times the time that it took to write a vote is enough for the candidate to win.
	loyaltyFactor = 2
)

// Patience returns a timeout that suits fast disks, plus the time of a commit on disks like this node's.
func (m *Member) Patience(timeout time.Duration) time.Duration {
	if m == nil {
		return timeout
	}
	return timeout + commitWrites*m.watchdog.slowest()
}

// patience sets Raft's election timeout, and follows this node's part in an election. The heartbeat
// timeout, by which a dead leader is noticed, stays as it is. It is safe for concurrent use.
type patience struct {
	config   *Config
	watchdog *watchdog
	reloader *reloader
	raft     atomic.Pointer[raft.Raft] // nil until Raft has started
	entering atomic.Uint64             // the last term that this node has begun to write

	mu         sync.Mutex
	timeout    time.Duration // as Raft has it
	answer     time.Duration // of the slowest voter, since the last leader was named
	votedFor   cluster.NodeID
	loyalUntil time.Time
}

// adjust gives Raft the election timeout that the last writes and answers call for.
func (p *patience) adjust() {
	p.mu.Lock()
	defer p.mu.Unlock()

	running, before, write := p.raft.Load(), p.timeout, p.watchdog.slowest()
	timeout := max(p.config.HeartbeatTimeout, electionWrites*write, answerFactor*p.answer)
	if running == nil || timeout == before {
		return
	}

	// None of these reloads fails: the election timeout is never below the heartbeat timeout.
	p.timeout = timeout
	_ = p.reloader.reload(running, func(s *raft.ReloadableConfig) { s.ElectionTimeout = timeout })
	if running.State() != raft.Candidate || timeout < 2*before {
		return
	}

	p.config.Logger.Warn("the election timeout was raised, because disks are slow", "timeout", timeout,
		"ownWrite", write, "slowestVote", p.answer)

	// A candidate sets its timer anew only when the heartbeat timeout falls. Small changes must not do
	// that, or the timer might never fire.
	_ = p.reloader.reload(running, func(s *raft.ReloadableConfig) { s.HeartbeatTimeout++ })
	_ = p.reloader.reload(running, func(s *raft.ReloadableConfig) { s.HeartbeatTimeout-- })
}

// electionTimeout returns the least time that a candidate waits for votes.
func (p *patience) electionTimeout() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.timeout
}

// answered notes how long a voter took. Only that tells a candidate with a fast disk that the others are slow.
func (p *patience) answered(took time.Duration) {
	running := p.raft.Load()
	if running == nil {
		return
	}

	p.mu.Lock()
	if leader, _ := running.LeaderWithID(); leader == "" { // else the election did not need this voter
		p.answer = max(p.answer, took)
	}
	p.mu.Unlock()
	p.adjust()
}

// elected notes that a leader is named.
func (p *patience) elected() {
	p.mu.Lock()
	p.answer, p.loyalUntil = 0, time.Time{}
	p.mu.Unlock()
	p.adjust()
}

// voted notes that this node has written its vote, which took some time.
func (p *patience) voted(candidate cluster.NodeID, took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.votedFor, p.loyalUntil = candidate, time.Now().Add(loyaltyFactor*took)
}

// awaitsOther reports whether this node has just voted for another than a candidate. It then supports no new
// campaign. Nodes that have voted sooner hear of no leader in time, and would spoil every election.
func (p *patience) awaitsOther(candidate cluster.NodeID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return candidate != p.votedFor && time.Now().Before(p.loyalUntil)
}

// insist asks a voter until ask reports that the answer is final, or this node is no candidate in a term
// any more. It asks once in one or two heartbeat timeouts, as Raft does on fast disks. So a voter that is
// not ready yet does not cost a whole long election timeout.
func (p *patience) insist(term uint64, ask func() (isFinal bool)) {
	usual, began := p.config.HeartbeatTimeout, time.Now()
	isCandidate := func() bool {
		running := p.raft.Load()
		return running != nil && running.State() == raft.Candidate && running.CurrentTerm() == term
	}

	for !ask() {
		pause := usual + rand.N(usual)
		if time.Since(began)+pause >= p.electionTimeout() || !wait.For(p.config.Work, pause) || !isCandidate() {
			return
		}
	}
}

// RequestPreVote asks again after a refusal: the voter may not have missed its leader yet.
func (r *replication) RequestPreVote(id raft.ServerID, target raft.ServerAddress, request *raft.RequestPreVoteRequest,
	response *raft.RequestPreVoteResponse,
) (err error) {
	r.patience.insist(request.Term-1, func() bool {
		*response = raft.RequestPreVoteResponse{}
		err = r.raftTransport.RequestPreVote(id, target, request, response)
		return err == nil && (response.Granted || response.Term > request.Term)
	})
	return err
}

// RequestVote asks again after an error: the voter may have needed more than messageTimeout.
func (r *replication) RequestVote(id raft.ServerID, target raft.ServerAddress, request *raft.RequestVoteRequest,
	response *raft.RequestVoteResponse,
) (err error) {
	began := time.Now()
	r.patience.insist(request.Term, func() bool {
		err = r.raftTransport.RequestVote(id, target, request, response)
		return err == nil
	})

	if err == nil && response.Granted {
		r.patience.answered(time.Since(began))
	}
	return err
}
