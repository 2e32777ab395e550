package election

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"dems/cluster"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// probeInterval is how often a follower probes its leader while entries are being applied, about as
	// often as heartbeats arrive. In an idle cluster, idleProbeInterval is enough to know the leader's
	// response time.
	probeInterval     = 50 * time.Millisecond
	idleProbeInterval = 10 * probeInterval
	// probePause is the shortest pause between two probes, however many callers want one.
	probePause = 20 * time.Millisecond
	// A probe's timeout is timeoutFactor times the leader's slowest recent response time. It is at least
	// minTimeout, which allows for resending a lost packet, and at most maxTimeout.
	timeoutFactor = 4
	minTimeout    = 40 * time.Millisecond
	maxTimeout    = 300 * time.Millisecond
	// maxProbe bounds a whole probe. A leader that does not respond but still sends heartbeats may just be
	// busy, so it counts as gone only after maxProbe.
	maxProbe = time.Second
	// reconnectPause is the pause before the leader is asked again after a connection to it broke.
	reconnectPause = 5 * time.Millisecond
)

// failureDetector finds out whether this node's leader is gone. It probes the leader continuously. Callers join the
// probe that is already running, so a dead leader is usually known to be dead by the time the first caller asks.
// Probes also keep the connection open and measure the response time. However many callers there are, the leader is
// probed at most once per probePause.
type failureDetector struct {
	config     *Config
	raft       *raft.Raft
	wanted     wait.Signal            // set when a caller wants a probe
	suspicions chan cluster.Suspicion // holds a suspicion of the observed leader, for settleSuspicions

	mu       sync.Mutex
	observed cluster.Suspicion // the last leader that Raft has reported, and its term
	current  *probe            // the running probe, or nil
	next     *probe            // the probe that callers are waiting for, or nil
	slowest  quorum.Slowest    // the response times of the observed leader

	answers answerHistory // only run uses it
}

// probe is one request that asks a leader whether it still leads.
type probe struct {
	of          cluster.Suspicion // the leader and its term
	decided     chan struct{}     // is closed when gone is set
	gone        bool              // the leader does not respond, or no longer leads
	resignation *sighting         // nil unless the leader has resigned; is set before gone
}

// probeAnswer is a leader's response to a probe.
type probeAnswer int

const (
	noAnswer probeAnswer = iota
	stillLeads
	hasMovedOn // it is starting or stopping, or knows a later term
	hasGivenUp // it is still in its term, but has stepped down or cannot write
)

func newFailureDetector(config *Config, r *raft.Raft) *failureDetector {
	return &failureDetector{config: config, raft: r, wanted: wait.NewSignal(),
		suspicions: make(chan cluster.Suspicion, 1)}
}

// observe returns the leader that Raft knows or, if it knows none, the last one that it knew.
func (d *failureDetector) observe() cluster.Suspicion {
	// Raft clears its leader before it enters a term, and records the new one afterwards. So if the term is
	// the same before and after reading the leader, that leader belongs to the term. The exception is the candidate
	// described in fix_stale_leader.go, which can pair an old leader with a new term. That is harmless, because a
	// majority must agree before a leader is replaced.
	term := d.raft.CurrentTerm()
	address, _ := d.raft.LeaderWithID()
	d.mu.Lock()
	defer d.mu.Unlock()
	if address != "" && term == d.raft.CurrentTerm() && term >= d.observed.Term {
		if leader := cluster.NodeID(address); leader != d.observed.Leader {
			d.slowest = quorum.Slowest{}
		}
		d.observed = cluster.Suspicion{Leader: cluster.NodeID(address), Term: term}
	}
	return d.observed
}

// suspect has settleSuspicions act on s, a suspicion of the observed leader.
func (d *failureDetector) suspect(s cluster.Suspicion) {
	select {
	case d.suspicions <- s:
	default: // one is already queued, and there is only one leader to suspect
	}
}

// join returns the running probe if it is for target, and otherwise requests and returns the next probe.
func (d *failureDetector) join(target cluster.Suspicion) *probe {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.current != nil && d.current.of == target {
		return d.current
	}
	if d.next == nil {
		d.next = &probe{decided: make(chan struct{})}
		d.wanted.Set()
	}
	return d.next
}

// begin makes the next probe the running one, and directs it at target. It returns that probe and its timeout.
func (d *failureDetector) begin(target cluster.Suspicion) (*probe, time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.current = d.next
	d.next = nil
	if d.current == nil {
		d.current = &probe{decided: make(chan struct{})}
	}
	d.current.of = target
	return d.current, d.config.tolerant(timeoutAfter(d.slowest.Recent(time.Now())))
}

// timeout returns the timeout that a probe would have now, without Settings.PauseTolerance.
func (d *failureDetector) timeout() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return timeoutAfter(d.slowest.Recent(time.Now()))
}

// end finishes the running probe. took is the response time, or 0 if there was no response.
func (d *failureDetector) end(took time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if took > 0 && d.current.of.Leader == d.observed.Leader {
		d.slowest.Add(time.Now(), took)
	}
	d.current = nil
}

// decide sets the result and wakes the callers that are waiting for it. Only the first call has an effect.
func (p *probe) decide(gone bool) {
	if !wait.IsClosed(p.decided) {
		p.gone = gone
		close(p.decided)
	}
}

// timeoutAfter returns the timeout of a probe, given the leader's slowest recent response time. A leader without a
// recent response gets the longest timeout.
func timeoutAfter(slowest time.Duration) time.Duration {
	if slowest == 0 {
		return maxTimeout
	}
	return min(max(timeoutFactor*slowest, minTimeout), maxTimeout)
}

// run probes the leader until the node stops.
func (d *failureDetector) run() {
	work := d.config.Work
	probed := time.Now()
	for wait.For(work, probePause-time.Since(probed)) {
		select {
		case <-work.Done():
			return
		case <-d.wanted:
		case <-d.config.Applied:
			d.wanted.Wait(work, probeInterval-time.Since(probed)%probeInterval) // at most until the next interval
		case <-time.After(idleProbeInterval - time.Since(probed)):
		}
		probed = time.Now()
		d.probe()
	}
}

// probe probes the leader once. If the timeout expires, it decides that the leader is gone, but keeps waiting in order
// to measure the response time. It gives up after maxProbe, or when another leader is known.
func (d *failureDetector) probe() {
	target := d.observe()
	p, timeout := d.begin(target)
	var took time.Duration
	defer func() { d.end(took) }()
	leader := d.config.peers().Get(target.Leader)
	if leader == nil { // no leader is known, or this node is the leader
		p.decide(false)
		return
	}
	ctx, cancel := context.WithTimeout(d.config.Work, d.config.tolerant(maxProbe))
	defer cancel()
	answers := make(chan probeAnswer, 1)
	started := time.Now()
	go func() { // returns when ctx ends; the loop below always waits for it
		answers <- asksLeader(ctx, leader, target)
	}()
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	ticker := time.NewTicker(probePause)
	defer ticker.Stop()
	for {
		select {
		case a := <-answers:
			if a != noAnswer {
				took = time.Since(started)
			}
			d.noteAnswer(p, a, started)
			p.decide(a != stillLeads)
			return
		case <-timer.C:
			// A leader from which Raft has heard since the probe began gets more time.
			if heard := d.raft.LastContact(); time.Since(heard) < timeout && started.Before(heard) {
				timer.Reset(timeout - time.Since(heard))
			} else {
				p.decide(true)
			}
		case <-ticker.C:
			if d.observe() != target {
				cancel()
			}
		}
	}
}

// asksLeader asks leader whether it leads in target.Term or a newer term. It retries until a response arrives or ctx
// ends.
func asksLeader(ctx context.Context, leader Peer, target cluster.Suspicion) probeAnswer {
	for {
		opinion, err := leader.Suspect(ctx, target)
		switch {
		case err == nil && !opinion.Agrees:
			return stillLeads
		case err == nil && opinion.Term == target.Term:
			return hasGivenUp
		case err == nil:
			return hasMovedOn
		case ctx.Err() != nil:
			return noAnswer
		case cluster.KindOf(err) == cluster.NotReady: // the node is starting or stopping, so it does not lead
			return hasMovedOn
		}
		if !wait.For(ctx, reconnectPause) { // the connection broke
			return noAnswer
		}
	}
}
