package frontend

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
)

const (
	// retryPause is the pause before a request that failed is sent again.
	retryPause = 10 * time.Millisecond
	// sessionTimeout bounds one attempt to open a session.
	sessionTimeout = 2 * time.Second
)

// proposer has commands ordered through the log. It keeps a session with the nodes, which takes the
// commands that wait and proposes them in batches.
type proposer struct {
	*common
	judge     *judge
	suspector *suspector
	targets   *targets

	queue        queue
	acknowledged atomic.Uint64           // the highest log index of an answer; later reads go no further back
	session      atomic.Pointer[session] // nil while none is open
	ended        chan struct{}           // closed when run has returned
}

func newProposer(c *common, judge *judge) *proposer {
	s := &suspector{common: c}
	return &proposer{
		common: c, judge: judge, suspector: s, targets: &targets{common: c, suspector: s},
		queue: queue{filled: wait.NewSignal()}, ended: make(chan struct{}),
	}
}

// submit has a command ordered and returns the majority's answer. If ctx ends first, the error says
// whether the command may yet be applied.
func (p *proposer) submit(ctx context.Context, command dems.Command, recheck bool) (Reply, error) {
	if !command.Op.Mutates() {
		// Nodes record an ordered read only if it has a time. This one was recorded as a query, or is no user's.
		command.Time = time.Time{}
	}

	replies, err := p.await(ctx, &request{commands: []dems.Command{command}, recheck: recheck})
	if err != nil {
		return Reply{}, err
	}

	result := &replies.Results[0]
	return Reply{Result: *result, Sequence: result.Sequence, Agreeing: replies.Agreeing, Asked: replies.Asked}, nil
}

// await puts a request into the queue and waits for its answer, or abandons it when ctx ends.
func (p *proposer) await(ctx context.Context, r *request) (Replies, error) {
	r.done = make(chan answer, 1)
	if !p.queue.add(r) {
		return Replies{}, dems.Errorf(dems.Unavailable, "Too many requests wait for the nodes; send it again later.")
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
		return got.replies, got.err
	default:
	}
	if last == isWaiting && !r.maybeApplied.Load() {
		return Replies{}, p.members.unavailable()
	}
	return Replies{}, &dems.Error{Code: dems.Indeterminate}
}

// run keeps a session open until ctx ends. If the nodes have forgotten it, run opens another.
func (p *proposer) run(ctx context.Context) {
	defer close(p.ended)
	for ctx.Err() == nil {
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
func (p *proposer) openSession(ctx context.Context) *session {
	registration := cluster.Registration{
		ID: p.config.ID, Address: p.config.Address, Version: p.config.Version,
		Session: rand.Uint64() | 1, Time: time.Now(), // 0 is no session
	}
	entry := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: registration})
	for {
		view, ok := p.members.await(ctx, func(v *view) bool { return v.hasLeader() && v.hasVoters() })
		if !ok {
			return nil
		}
		to := p.targets.choose(view)
		err := p.register(ctx, to, entry)
		if err == nil {
			p.logger.Info("session open", "session", registration.Session)
			return newSession(p, registration.Session, to)
		}
		p.logger.Debug("open session", "node", to.node.address, "error", err)
		p.targets.refused(to)
		view.awaitChange(ctx)
	}
}

// register submits a registration. It gives up when another node leads, or when the leader turns
// out to be reachable only through a relay.
func (p *proposer) register(ctx context.Context, to target, entry []byte) error {
	ctx, cancel := context.WithTimeout(ctx, sessionTimeout)
	defer cancel()
	done := make(chan error, 1)
	go func() {
		_, err := to.node.replica.Propose(ctx, entry)
		done <- err
	}()
	suspicion := time.NewTimer(p.suspector.deadline())
	defer suspicion.Stop()
	for {
		view := p.members.view()
		if view.leader != to.leader || to.isLeader() && !p.targets.choose(view).isLeader() {
			cancel()
			return <-done
		}
		select {
		case err := <-done:
			return err
		case <-view.replaced:
		case <-suspicion.C:
			p.suspector.suspect(to.leader)
			suspicion.Reset(suspicionPause)
		}
	}
}
