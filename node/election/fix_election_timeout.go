package election

import (
	"sync"
	"sync/atomic"
	"time"

	"dems/cluster"

	"github.com/hashicorp/raft"
)

// Correction: the election timeout grows with the time that the disks need.
//
// Without it:
//  1. The disks of the cluster become slow, but could still serve requests.
//  2. An election takes up to six consecutive writes. The candidate writes its term and the two halves of its vote
//     (the chosen candidate and the vote's term). A voter then makes the same three writes.
//  3. Raft's fixed timeout expires before the votes arrive. Every election fails in the same way.
//
// The heartbeat timeout stays the same, so a dead leader is noticed just as quickly. The long elections have two side
// effects, which awaitsOther and fix_vote_retries.go deal with.
//
// Removal: keep Member.Patience and commitWrites, which extend other timeouts.
// campaign.go needs patience.electionTimeout, and patience.entering, which observedVotes sets.
//
// Library: Raft.runCandidate; it relies on Raft.ReloadConfig.
// Test: TestLeaderIsElectedOnSlowDisks.

const (
	// electionWrites is how many writes the election timeout allows for: the election's six, and two that are
	// already in progress.
	electionWrites = 8
	// commitWrites is how many writes a commit can take: one each on the leader and a follower, and on each of them
	// one that is already in progress.
	commitWrites = 4
	// answerFactor times the response time of the slowest voter is the least timeout for the next election.
	answerFactor = 2
	// loyaltyFactor times the time that it took to write a vote is how long the voter waits for its candidate to win.
	loyaltyFactor = 2
)

// Patience returns timeout, which should suit fast disks, plus the time of a commit on disks like this node's.
func (m *Member) Patience(timeout time.Duration) time.Duration {
	if m == nil {
		return timeout
	}
	return timeout + commitWrites*m.watchdog.slowest()
}

// patience adapts Raft's election timeout to slow disks. It is safe for concurrent use.
type patience struct {
	config   *Config
	watchdog *watchdog
	raft     *raftHandle
	// entering is the last term that this node has begun to write. Raft reports a term only after the write, so on a
	// slow disk election.follows would otherwise not notice that an election has begun.
	entering atomic.Uint64

	mu         sync.Mutex
	timeout    time.Duration  // the election timeout that Raft has now
	answer     time.Duration  // the response time of the slowest voter since a leader was last known
	votedFor   cluster.NodeID // the candidate of this node's last vote
	loyalUntil time.Time      // until then, this node supports no other candidate
}

// adjust sets Raft's election timeout from the durations of the recent writes and votes.
func (p *patience) adjust() {
	p.mu.Lock()
	defer p.mu.Unlock()

	running := p.raft.get()
	before := p.timeout
	write := p.watchdog.slowest()
	timeout := max(p.config.tolerant(p.config.HeartbeatTimeout), electionWrites*write, answerFactor*p.answer)
	if running == nil || timeout == before {
		return
	}

	// None of these reloads fails: the election timeout is never below the heartbeat timeout.
	p.timeout = timeout
	_ = p.raft.reload(func(s *raft.ReloadableConfig) { s.ElectionTimeout = timeout })
	if running.State() != raft.Candidate || timeout < 2*before {
		return
	}

	p.config.Logger.Warn("the election timeout was raised, because disks are slow", "timeout", timeout,
		"ownWrite", write, "slowestVote", p.answer)

	// The running campaign needs the new timeout too. If small changes also restarted its timer, it might never fire.
	p.raft.recheckTimers()
}

// electionTimeout returns the shortest time that a candidate waits for votes. Raft waits up to twice as long.
func (p *patience) electionTimeout() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.timeout
}

// answered records how long a voter took to grant its vote. A candidate with a fast disk has no other way to learn
// that the voters' disks are slow.
func (p *patience) answered(took time.Duration) {
	running := p.raft.get()
	if running == nil {
		return
	}

	p.mu.Lock()
	if leader, _ := running.LeaderWithID(); leader == "" { // if there is a leader, the vote was not needed
		p.answer = max(p.answer, took)
	}
	p.mu.Unlock()
	p.adjust()
}

// elected records that a leader is known, so the election is over.
func (p *patience) elected() {
	p.mu.Lock()
	p.answer, p.loyalUntil = 0, time.Time{}
	p.mu.Unlock()
	p.adjust()
}

// voted records that this node has written its vote for candidate, and how long that took.
func (p *patience) voted(candidate cluster.NodeID, took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.votedFor, p.loyalUntil = candidate, time.Now().Add(loyaltyFactor*took)
}

// awaitsOther reports whether this node has just voted for a node other than candidate, and must therefore reject
// candidate's pre-vote request. While a slow election is still in progress, the heartbeat timeout expires on the
// nodes that voted first. If they found support, their campaigns would disrupt every election.
func (p *patience) awaitsOther(candidate cluster.NodeID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return candidate != p.votedFor && time.Now().Before(p.loyalUntil)
}

// observedVotes is a store that tells patience about the terms and votes that Raft writes.
type observedVotes struct {
	raft.StableStore
	patience *patience
}

func (v observedVotes) SetUint64(key []byte, value uint64) error {
	if string(key) == KeyTerm {
		v.patience.entering.Store(value)
	}
	return v.StableStore.SetUint64(key, value)
}

// Set measures both halves of a vote, because the orderedVotes below it writes both in this call.
func (v observedVotes) Set(key, value []byte) error {
	began := time.Now()
	err := v.StableStore.Set(key, value)
	if err == nil && string(key) == KeyVote {
		v.patience.voted(cluster.NodeID(value), time.Since(began))
	}
	return err
}
