package stopwatch

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/wait"
	"dems/node/internal/clock"
	"dems/node/internal/lifecycle"
	"dems/quorum"
)

// Config connects a Judge with its node.
type Config struct {
	Self      cluster.NodeID
	Tolerance time.Duration // see election.Settings.PauseTolerance
	Logger    *slog.Logger
	Work      context.Context // is cancelled when the node begins to stop
	IsReady   func() bool     // the node has caught up since its start
	Raft      *lifecycle.Raft
	Clock     *clock.Clock
	Peers     interface {
		Peer(id cluster.NodeID) cluster.Replica
		RoundTrip(id cluster.NodeID) time.Duration
	}
	State interface {
		Voters() quorum.Voters
		NextDue() (due time.Time, found bool)
	}
	// AwaitFounders returns nil once a correct leader proposes entries of the given kind; see membership.Founders.
	AwaitFounders func(context.Context, cluster.EntryKind) error
	Lies          func() bool // see node.Hooks.Complains; may be nil
}

// Judge is a node's judge of its leaders. Its methods are safe for concurrent use.
type Judge struct {
	config  Config
	started time.Time
	wake    wait.Signal // wakes Run
	timing  atomic.Bool // timers is not empty; spares Executed the lock

	goroutines sync.WaitGroup // see goLocked

	complaining condition.Condition // limits the log lines about this node's complaints
	restrained  condition.Condition // limits those about complaints that it withholds

	mu          sync.Mutex
	hasStopped  bool // Run is waiting for goroutines, so no more may start
	timers      []*timer
	leader      cluster.Suspicion // the leader that evidence is about
	evidence    quorum.Complaints
	deposing    cluster.Complaint // this node's complaint while a majority is replacing that leader
	spared      cluster.Suspicion // the last leader that has survived a deposal
	sparedUntil time.Time         // see failedDeposalPause
	deposals    quorum.Deposals
	peers       map[cluster.NodeID]*consultation
}

// New returns a judge that knows of no deposal.
func New(config Config) *Judge {
	return &Judge{config: config, started: time.Now(), wake: wait.NewSignal(), peers: map[cluster.NodeID]*consultation{}}
}

// Run judges the leaders until the node stops.
func (j *Judge) Run() {
	var expiries sync.WaitGroup
	expiries.Go(j.watchExpiries)
	j.complain()

	j.mu.Lock()
	j.hasStopped = true
	j.mu.Unlock()
	j.goroutines.Wait()
	expiries.Wait()
}

// goLocked runs work in a goroutine that Run waits for. It reports false, and does nothing, if the node has stopped.
func (j *Judge) goLocked(work func()) bool {
	if !j.hasStopped {
		j.goroutines.Go(work)
	}
	return !j.hasStopped
}

// evidenceLocked returns the evidence against leader. The evidence against earlier leaders is dropped.
func (j *Judge) evidenceLocked(leader cluster.Suspicion) *quorum.Complaints {
	switch {
	case leader.Term > j.leader.Term:
		j.leader = leader
		j.evidence = quorum.Complaints{}
	case leader != j.leader: // from a timer that has not yet noticed the end of its term
		return new(quorum.Complaints)
	}
	return &j.evidence
}

// IsDeposed implements election.Judge.
func (j *Judge) IsDeposed(id cluster.NodeID) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.deposals.Has(id, time.Now())
}

// IsBarred implements election.Judge.
func (j *Judge) IsBarred(id cluster.NodeID) bool {
	voters := j.config.State.Voters()

	j.mu.Lock()
	defer j.mu.Unlock()
	return j.deposals.Bars(id, voters, time.Now())
}

// ChargeAgainst returns why the leader of term was deposed, or cluster.NoCharge if it wasn't.
func (j *Judge) ChargeAgainst(term uint64) cluster.Charge {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, deposal := range j.deposals.Current(time.Now()) {
		if deposal.Against.Term == term {
			return deposal.Charge
		}
	}

	// A majority confirms a resignation only after the election.
	if leader, _ := j.config.Raft.Member().LastResignation(); leader.Term == term {
		return cluster.Resigns
	}
	return cluster.NoCharge
}
