package writes

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/judge"
	"dems/frontend/internal/members"
	"dems/frontend/internal/metrics"
	"dems/frontend/internal/work"
	"dems/internal/harmless"
	"dems/internal/program/condition"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// SessionTimeout bounds one attempt to open a session.
	SessionTimeout = 2 * time.Second
)

// Proposer sends commands through the Raft log. It queues them, and keeps a session with the nodes, which proposes the
// queued commands in batches.
type Proposer struct {
	members      *members.Tracker
	metrics      *metrics.Set
	logger       *slog.Logger
	judge        Judge
	self         cluster.Registration // openSession fills in Session and Time
	acknowledged *members.Acknowledged

	// Rollback stops sales while there is proof that the cluster was rolled back. It must be set before Run.
	Rollback Rollback

	workers   *work.Group
	suspector *suspector
	escalator escalator
	targets   *Targets
	queue     queue
	watch     Watch
	outcomes  writeOutcomes
	bugs      condition.Condition     // limits the log lines about commands that trigger a bug
	session   atomic.Pointer[session] // nil while none is open
	ended     chan struct{}           // closed when Run has returned

	disagreement condition.Condition // limits the log lines about commands without a majority
}

// Judge counts the strikes of the nodes. Its methods never wait for a node.
type Judge interface {
	Ballot(b judge.Batch, ballot quorum.Ballot)
	CountWrong(voter cluster.Incarnation, evidence quorum.Evidence)
	Report(report cluster.Report)
}

// NewProposer returns the proposer of the front end that self describes. It proposes nothing before Run.
func NewProposer(
	self cluster.Registration, tracker *members.Tracker, votes Judge, acknowledged *members.Acknowledged,
	group *work.Group, counts *metrics.Set, logger *slog.Logger,
) *Proposer {
	s := &suspector{members: tracker, workers: group, metrics: counts, logger: logger}
	return &Proposer{
		members: tracker, metrics: counts, logger: logger, judge: votes, self: self, acknowledged: acknowledged,
		workers: group, suspector: s, targets: &Targets{members: tracker, metrics: counts, suspector: s},
		queue: queue{filled: wait.NewSignal()}, ended: make(chan struct{}),
	}
}

// Targets returns the component that chooses the node to which entries are submitted.
func (p *Proposer) Targets() *Targets { return p.targets }

// Watch returns the source of batches for the live view of the votes.
func (p *Proposer) Watch() *Watch { return &p.watch }

// Session returns the ID of the session, or 0 while none is open.
func (p *Proposer) Session() uint64 {
	if s := p.session.Load(); s != nil {
		return s.id
	}
	return 0
}

// Waiting returns how many requests wait for a batch.
func (p *Proposer) Waiting() int { return p.queue.length() }

// Order sends command, a read whose result doesn't matter, through the log, so that the caller learns the index of a
// new entry. Such a probe gets a batch of its own. Votes on it can serve as evidence, but neither add nor clear strikes.
// The outcome does not count for the front end's readiness.
func (p *Proposer) Order(ctx context.Context, command dems.Command) (members.Reply, error) {
	return p.submit(ctx, command, true)
}

// submit sends command through the log, and returns the majority's result. If ctx is done first, the error is
// Indeterminate if the command may still be applied, and Unavailable otherwise.
func (p *Proposer) submit(ctx context.Context, command dems.Command, isProbe bool) (members.Reply, error) {
	if !command.Op.Mutates() {
		// The nodes record a read in the city logs only if it has a time. This one does not come from a user.
		command.Time = time.Time{}
	}

	commands := []dems.Command{command}
	replies, err := p.await(ctx, &request{commands: commands, isProbe: isProbe})
	for err == nil && IsSkipped(&replies.Results[0]) { // it was not executed, so it can go into the next batch
		replies, err = p.await(ctx, &request{commands: commands, isProbe: isProbe})
	}
	if err != nil {
		return members.Reply{}, err
	}

	result := &replies.Results[0]
	return members.Reply{
		Result: *result, Sequence: result.Sequence, Agreeing: replies.Agreeing, Asked: replies.Asked,
	}, nil
}

// await adds r to the queue and waits for its answer. It abandons r if ctx is done or the proposer stops first.
func (p *Proposer) await(ctx context.Context, r *request) (Replies, error) {
	for {
		replies, err := p.awaitOnce(ctx, r)
		if err != errPostponed {
			return replies, err
		}
		if !wait.For(ctx, VoteTimeout) {
			return Replies{}, r.notExecutedError()
		}
	}
}

// awaitOnce is await, but returns errPostponed instead of trying again.
func (p *Proposer) awaitOnce(ctx context.Context, r *request) (Replies, error) {
	r.done = make(chan answer, 1)
	if !p.queue.add(r) {
		return Replies{}, harmless.Mark(dems.Errorf(dems.Unavailable, "Too many requests are waiting for the nodes. Retry later."))
	}
	select {
	case got := <-r.done:
		return got.replies, got.err
	case <-ctx.Done():
	case <-p.ended:
	}
	last := r.state.Swap(isAbandoned)
	if last == isWaiting {
		p.queue.remove(r)
	}
	select { // the answer may have come at the last moment
	case got := <-r.done:
		if got.err != errPostponed {
			return got.replies, got.err
		}
	default:
	}
	if last == isWaiting && !r.maybeApplied.Load() { // it is in no log, and the swap keeps it out of every batch
		return Replies{}, p.members.Unavailable()
	}
	return Replies{}, &dems.Error{Code: dems.Indeterminate}
}

// Run keeps a session open, and proposes batches in it, until ctx is done. If the nodes no longer know the session, Run
// opens another.
func (p *Proposer) Run(ctx context.Context) {
	defer close(p.ended)
	for ctx.Err() == nil {
		if !p.members.AwaitFloor(ctx) { // without a session, the front end sends no entries
			return
		}
		s := p.openSession(ctx)
		if s == nil {
			return
		}
		p.session.Store(s)
		s.run(ctx)
		p.session.Store(nil)
	}
}

// openSession registers the front end, which opens a session. It tries until it succeeds, and
// returns nil if ctx ends first.
func (p *Proposer) openSession(ctx context.Context) *session {
	registration := p.self
	registration.Session = rand.Uint64() | 1 // never 0, which stands for no session
	registration.Time = time.Now()
	entry := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: registration})
	// Either the leader's reply or the followers' responses show that the registration was executed.
	opening, stop := context.WithCancel(ctx)
	var escalating sync.WaitGroup
	escalating.Go(func() {
		p.escalateRegistration(opening, entry)
		stop()
	})
	opened := p.registerWithLeader(opening, entry)
	stop()
	escalating.Wait()
	if ctx.Err() != nil {
		return nil
	}

	p.logger.Info("this front end has opened a session with the nodes, and can send writes", "session", registration.Session)
	return newSession(p, registration.Session, opened)
}

// registerWithLeader proposes entry, the front end's registration, until that succeeds or ctx ends. It returns the
// target that has confirmed it, or the zero Target.
func (p *Proposer) registerWithLeader(ctx context.Context, entry []byte) Target {
	timeout := SessionTimeout
	for {
		view, ok := p.members.Await(ctx, func(v *members.View) bool { return v.HasLeader() && v.HasVoters() })
		if !ok {
			return Target{}
		}

		to := p.targets.Choose(view)
		began := time.Now()
		err := p.register(ctx, to, entry, timeout)
		if err == nil {
			return to
		}

		p.logger.Debug("open session", "node", to.Node.Address, "error", err)
		if time.Since(began) >= timeout { // the disks may be slow
			timeout = min(2*timeout, longestTimeouts*SessionTimeout)
		}
		p.targets.refused(to)
		view.AwaitChange(ctx)
	}
}

// register proposes entry, the front end's registration, to the target to. It gives up after timeout, when another node
// becomes the leader, or when the leader turns out to be reachable only through a relay.
func (p *Proposer) register(ctx context.Context, to Target, entry []byte, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	done := make(chan error, 1)
	go func() {
		_, err := to.Node.Replica.Propose(ctx, entry)
		done <- err
	}()
	suspicion := time.NewTimer(p.suspector.deadline())
	defer suspicion.Stop()
	for {
		view := p.members.View()
		if p.targets.isOutdated(to, view) {
			cancel()
			return <-done
		}
		select {
		case err := <-done:
			return err
		case <-view.Replaced:
		case <-suspicion.C:
			p.suspector.suspect(to.Leader)
			suspicion.Reset(SuspicionPause)
		}
	}
}
