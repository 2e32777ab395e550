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
	// probeInterval is how often a follower probes its leader while entries are applied, about as
	// often as heartbeats come. Otherwise idleProbeInterval is enough to know how fast the leader
	// answers.
	probeInterval     = 50 * time.Millisecond
	idleProbeInterval = 10 * probeInterval
	// probePause is the shortest pause between two probes, however many callers want one.
	probePause = 20 * time.Millisecond
	// A leader has timeoutFactor times its slowest recent answer to answer. It has at least
	// minTimeout, in which a lost packet is sent again, and at most maxTimeout.
	timeoutFactor = 4
	minTimeout    = 40 * time.Millisecond
	maxTimeout    = 300 * time.Millisecond
	// maxProbe bounds a probe. A leader that does not answer but still sends heartbeats may be
	// busy. It counts as gone only then.
	maxProbe = time.Second
	// reconnectPause is the pause before the leader is asked again after a connection to it broke.
	reconnectPause = 5 * time.Millisecond
)

// failureDetector finds out whether this node's leader is gone. It probes the leader all the time
// while there is work. Callers join the probe that is already running, so a dead leader is usually
// known to be dead by the time the first caller asks. Probes also keep the connection open and show
// how long answers take. However many callers there are, the leader is probed at most once in
// probePause. A node that does not lead is not probed.
type failureDetector struct {
	config     *Config
	raft       *raft.Raft
	wanted     wait.Signal            // set when a caller wants a probe
	suspicions chan cluster.Suspicion // holds one of the observed leader that was not acted upon yet

	mu       sync.Mutex
	observed cluster.Suspicion // the leader that Raft named last, and its term
	current  *probe            // running
	next     *probe            // asked for
	slowest  quorum.Slowest    // of the observed leader
}

// probe is one question to a leader whether it leads.
type probe struct {
	of      cluster.Suspicion
	decided chan struct{}
	gone    bool // it does not answer or does not lead any more; read it after decided is closed
}

func newFailureDetector(config *Config, r *raft.Raft) *failureDetector {
	return &failureDetector{config: config, raft: r, wanted: wait.NewSignal(),
		suspicions: make(chan cluster.Suspicion, 1)}
}

// observe returns the leader that Raft names or, if it names none, the one that it named last.
func (d *failureDetector) observe() cluster.Suspicion {
	// Raft forgets the leader before it enters a term and names one afterwards. If the term is the
	// same before and after, the leader is that of the term.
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

// join returns the probe of a leader that is running, or the next one.
func (d *failureDetector) join(of cluster.Suspicion) *probe {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.current != nil && d.current.of == of {
		return d.current
	}
	if d.next == nil {
		d.next = &probe{decided: make(chan struct{})}
		d.wanted.Set()
	}
	return d.next
}

// begin starts the next probe and returns how long the leader has for its answer.
func (d *failureDetector) begin(of cluster.Suspicion) (*probe, time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.current, d.next = d.next, nil; d.current == nil {
		d.current = &probe{decided: make(chan struct{})}
	}
	d.current.of = of
	return d.current, timeoutAfter(d.slowest.Recent(time.Now()))
}

// timeout returns how long the leader has for an answer at present.
func (d *failureDetector) timeout() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return timeoutAfter(d.slowest.Recent(time.Now()))
}

// end ends the running probe. Took is how long the answer took, 0 if none came.
func (d *failureDetector) end(took time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if took > 0 && d.current.of.Leader == d.observed.Leader {
		d.slowest.Add(time.Now(), took)
	}
	d.current = nil
}

// decide wakes those who wait. The first decision counts.
func (p *probe) decide(gone bool) {
	select {
	case <-p.decided:
	default:
		p.gone = gone
		close(p.decided)
	}
}

// timeoutAfter returns the timeout of a probe, given the leader's slowest recent answer. A leader
// that has not answered yet gets the longest.
func timeoutAfter(slowest time.Duration) time.Duration {
	if slowest == 0 {
		return maxTimeout
	}
	return min(max(timeoutFactor*slowest, minTimeout), maxTimeout)
}

// run probes the leader until the node is to stop.
func (d *failureDetector) run() {
	work := d.config.Work
	probed := time.Now()
	for wait.For(work, probePause-time.Since(probed)) {
		select {
		case <-work.Done():
			return
		case <-d.wanted:
		case <-d.config.Applied:
			d.wanted.Wait(work, probeInterval-time.Since(probed)%probeInterval) // until the next multiple
		case <-time.After(idleProbeInterval - time.Since(probed)):
		}
		probed = time.Now()
		d.probe()
	}
}

// probe probes the leader once. When the leader has not answered in time, that is decided, but the
// probe goes on to learn how long an answer takes. It ends when another node has become the leader.
func (d *failureDetector) probe() {
	of := d.observe()
	p, timeout := d.begin(of)
	var took time.Duration
	defer func() { d.end(took) }()
	leader := d.config.peers().Get(of.Leader)
	if leader == nil { // none is known, or it is this node
		p.decide(false)
		return
	}
	ctx, cancel := context.WithTimeout(d.config.Work, maxProbe)
	defer cancel()
	type answer struct{ leads, came bool }
	answers := make(chan answer, 1)
	started := time.Now()
	go func() { // ends with ctx, and is waited for
		var a answer
		a.leads, a.came = asksLeader(ctx, leader, of)
		answers <- a
	}()
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	ticker := time.NewTicker(probePause)
	defer ticker.Stop()
	for {
		select {
		case a := <-answers:
			if a.came {
				took = time.Since(started)
			}
			p.decide(!a.leads)
			return
		case <-timer.C:
			if heard := d.raft.LastContact(); time.Since(heard) < timeout && started.Before(heard) {
				timer.Reset(timeout - time.Since(heard))
			} else {
				p.decide(true)
			}
		case <-ticker.C:
			if d.observe() != of {
				cancel()
			}
		}
	}
}

// asksLeader asks a leader whether it leads in that term or a newer one, until an answer comes or
// ctx ends.
func asksLeader(ctx context.Context, leader Peer, of cluster.Suspicion) (leads, came bool) {
	for {
		opinion, err := leader.Suspect(ctx, of)
		if err == nil {
			return !opinion.Agrees, true
		}
		switch kind := cluster.KindOf(err); {
		case ctx.Err() != nil:
			return false, false
		case kind == cluster.NotReady: // the node starts or stops: it does not lead
			return false, true
		case kind == cluster.BadRequest: // an older version, which does not know the question
			return true, true
		}
		if !wait.For(ctx, reconnectPause) { // the connection broke
			return false, false
		}
	}
}
